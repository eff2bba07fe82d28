package origin

import "rookery/internal/origin/s3client"

// Care is the former name of Protection.
type Care = Protection

// These names have moved to package s3client.
type (
	Ambient     = s3client.Ambient
	Cause       = s3client.Cause
	Checked     = s3client.Checked
	Client      = s3client.Client
	Credentials = s3client.Credentials
	Usage       = s3client.Usage
)

// These names have moved to package s3client.
const (
	DefaultTimeout   = s3client.DefaultTimeout
	WrongBucket      = s3client.WrongBucket
	WrongClock       = s3client.WrongClock
	WrongCredentials = s3client.WrongCredentials
	WrongEndpoint    = s3client.WrongEndpoint
	WrongRegion      = s3client.WrongRegion
)

// These names have moved to package s3client.
var (
	ErrOwnerUnknown = s3client.ErrOwnerUnknown
	New             = s3client.New
	NewStore        = s3client.NewStore
	ParseFolders    = s3client.ParseFolders
	ParseList       = s3client.ParseList
	ReadAmbient     = s3client.ReadAmbient
)
