package s3fence

import (
	"errors"
	"fmt"
	"net/http"

	"lockd/fence/objectfence"
)

// noSuchKey is compared as a code, because the SDK has a type for it only in the errors of some operations.
const noSuchKey = "NoSuchKey"

// classify tells refusals of a PUT from errors after which the object may have been written, or may still be.
func classify(err error) error {
	switch code, status := errorCode(err), httpStatus(err); {
	case isThrottled(err) && status >= 400 && status < 500 && status != http.StatusRequestTimeout:
		return throttled(fmt.Errorf("%w: %w", objectfence.ErrNotWritten, err))
	case isThrottled(err):
		return throttled(err) // S3 does not promise that a request with 503 has no effect
	case status == http.StatusNotImplemented:
		return fmt.Errorf("%w: does the server support conditional writes? %w", objectfence.ErrNotWritten, err)
	case code == "ObjectParentIsFile", code == "ExistingObjectIsDirectory":
		// A server on a file system can't have both "a" and "a/b". It answers 409, but another attempt won't help.
		return fmt.Errorf("%w: %w", objectfence.ErrNotWritten, err)
	case code == noSuchKey, status == http.StatusPreconditionFailed, status == http.StatusConflict:
		return fmt.Errorf("%w: %w", objectfence.ErrPreconditionFailed, err)
	case status >= 400 && status < 500 && status != http.StatusRequestTimeout:
		return fmt.Errorf("%w: %w", objectfence.ErrNotWritten, err)
	}
	return err
}

// errorCode returns S3's name for an error, or "".
func errorCode(err error) string {
	var answer interface{ ErrorCode() string }
	if !errors.As(err, &answer) {
		return ""
	}
	return answer.ErrorCode()
}

// httpStatus returns the status of the answer that caused an error, or 0.
func httpStatus(err error) int {
	var answer interface{ HTTPStatusCode() int }
	if !errors.As(err, &answer) {
		return 0
	}
	return answer.HTTPStatusCode()
}
