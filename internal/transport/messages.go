package transport

// These messages say that a node has responded, but that its endpoint names the wrong protocol or port.
const (
	NeedsTLS   = "the server uses TLS; use an https:// endpoint"
	IsRaftPort = "this is the raft port of a node; the endpoint must be its HTTP port"
)
