package offline

import (
	"errors"
	"math"

	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/internal/state"
)

// FindApplicationUser tells how the users of a restored cluster log in. If an
// Authenticator identifies them, it returns the ID of one user, preferably of a
// recent one. If they have passwords, or if there are no users, it returns "".
// dir is the data directory of a stopped node.
//
// A backup does not contain the options of the nodes, so the accounts decide:
// the cluster has an Authenticator if a person without a password has logged
// in, or if no person has a password.
func FindApplicationUser(dir string) (id string, err error) {
	defer addPrefix(&err, "chat: find a user of the application")
	d, err := datadir.OpenExisting(dir)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, d.Close()) }()

	f, err := openState(d.StateDir())
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	v, err := f.View()
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, v.Close()) }()

	var newest state.Account // among the persons without a password
	hasPasswords := false
	_, err = v.Accounts("", math.MaxInt, nil, func(a state.Account) bool {
		switch {
		case a.Kind != state.Person:
		case a.HasPassword():
			hasPasswords = true
		case a.Disabled:
		case newest.ID == 0 || a.LoginTimeMS > newest.LoginTimeMS:
			newest = a
		}
		return true
	})
	if err != nil || (hasPasswords && newest.LoginTimeMS == 0) {
		return "", err
	}
	return newest.Name, nil
}
