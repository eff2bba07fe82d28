package origin

import "rookery/internal/origin/s3client"

// Care is the former name of Protection.
type Care = Protection

type (
	// Ambient is the former name of s3client.Ambient.
	Ambient = s3client.Ambient
	// Cause is the former name of s3client.Cause.
	Cause = s3client.Cause
	// Checked is the former name of s3client.Checked.
	Checked = s3client.Checked
	// Client is the former name of s3client.Client.
	Client = s3client.Client
	// Credentials is the former name of s3client.Credentials.
	Credentials = s3client.Credentials
	// Usage is the former name of s3client.Usage.
	Usage = s3client.Usage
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
