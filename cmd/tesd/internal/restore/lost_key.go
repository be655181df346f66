package restore

import (
	"errors"
	"fmt"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/signing"
)

// replaceKey gives the state a new signing key, unless the old one is evidently not lost.
func (r *Report) replaceKey(m *fsm.Machine, o Options, now int64) error {
	old := m.View().Cluster()
	if old.Key != nil {
		return errors.New(`the backup contains its key, so restore without this flag and then use "tesd key rotate"`)
	}
	for _, key := range o.SigningKeys {
		if signing.ID(key) == old.KeyID {
			return fmt.Errorf("the key %s is not lost, because the environment has it; restore without this flag", old.KeyID)
		}
		if how := signing.NearMatch(key, old.KeyID); how != "" {
			return fmt.Errorf("the key %s is not lost, because a key in the environment would match %s", old.KeyID, how)
		}
	}
	r.LostKeyID = old.KeyID
	return m.ReplaceLostKey(now, signing.ID(o.NewKey))
}
