package s3

import (
	"errors"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// roleTimeout limits a request for the credentials of a role. Outside of AWS,
// nobody responds.
const roleTimeout = 5 * time.Second

var errNoCredentials = errors.New("found no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, " +
	"write ~/.aws/credentials, or give the machine a role")

// findCredentials returns credentials that are searched at their first use, and
// again when they expire.
func findCredentials() *credentials.Credentials {
	return credentials.New(&requiredChain{credentials.Chain{Providers: []credentials.Provider{
		&credentials.EnvAWS{},
		&credentials.FileAWSCredentials{},
		&credentials.IAM{Client: &http.Client{Timeout: roleTimeout}},
	}}})
}

// requiredChain fails if no provider has credentials. A plain chain would send
// anonymous requests, whose rejection does not show the cause.
type requiredChain struct{ credentials.Chain }

func (c *requiredChain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	v, err := c.Chain.RetrieveWithCredContext(cc)
	if err == nil && (v.AccessKeyID == "" || v.SecretAccessKey == "") {
		err = errNoCredentials
	}
	return v, err
}
