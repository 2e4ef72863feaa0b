// The S3 server of versitygw with only its POSIX back end, which compiles faster than its own command. It opens no other port.
//
// usage: versitygw ADDRESS REGION ACCESS_KEY SECRET_KEY DIRECTORY
package main

import (
	"log"
	"os"

	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/backend/meta"
	"github.com/versity/versitygw/backend/posix"
	"github.com/versity/versitygw/s3api"
	"github.com/versity/versitygw/s3api/middlewares"
)

func main() {
	if len(os.Args) != 6 {
		log.Fatal("usage: versitygw ADDRESS REGION ACCESS_KEY SECRET_KEY DIRECTORY")
	}
	address, region, access, secret, directory := os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5]
	files, err := posix.New(directory, meta.XattrMeta{}, posix.PosixOpts{})
	if err != nil {
		log.Fatal(err)
	}
	users := auth.NewIAMServiceSingle(auth.Account{Access: access, Secret: secret, Role: auth.RoleAdmin})
	server, err := s3api.New(files, middlewares.RootUserConfig{Access: access, Secret: secret}, region, users, nil, nil, nil, nil,
		s3api.WithQuiet(), s3api.WithKeepAlive(), s3api.WithConcurrencyLimiter(1000, 1000))
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(server.ServeMultiPort([]string{address}))
}
