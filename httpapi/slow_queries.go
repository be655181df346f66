package httpapi

// A slow query reads the history or the ledger, and can take seconds and many megabytes. A node runs only a few at once, and the
// others wait in line. No token gets all the places, so a token that sends hundreds of queries waits for its own, while another
// token's query starts at once. Requests without a token count as one token.
const (
	slowQueries         = 4
	slowQueriesPerToken = slowQueries - 1
)

// enterSlow waits for a place for a slow query. It fails if the caller disconnects first. Otherwise, the query must call leave.
func (c *call) enterSlow() (leave func(), err error) {
	own, all := c.s.quotas.of(c.caller).slow, c.s.slow
	ctx := c.r.Context()
	if err := own.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	if err := all.Acquire(ctx, 1); err != nil {
		own.Release(1)
		return nil, err
	}
	c.wasSlow = true
	return func() {
		all.Release(1)
		own.Release(1)
	}, nil
}
