// This file lets holder.go show the credential in $LOCKD_CREDENTIAL_FILE.
package main

import (
	"os"

	"lockd/client"
)

func init() {
	if file := os.Getenv("LOCKD_CREDENTIAL_FILE"); file != "" {
		laterOptions = append(laterOptions, client.WithCredentialFile(file))
	}
}
