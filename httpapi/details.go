package httpapi

import (
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

func parseDescribe(in *input) (fsm.Op, bool) {
	var op fsm.Describe
	for _, v := range listBody[client.DescribeRequest](in).Versions {
		op.Versions = append(op.Versions, wire.Described(v))
	}
	return op, false
}

// describeVersions serves a describe, which changes no version and so does not count as a bump.
func (c *call) describeVersions(cmd command) (*response, error) {
	done, err := c.execute(cmd.Command, fsm.VerbBump)
	if err != nil {
		return nil, err
	}
	c.setRevision(done.Revision)
	return &response{body: done.JSON(nil)}, nil
}
