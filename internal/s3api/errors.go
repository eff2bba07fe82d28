package s3api

import "rookery/internal/object"

// Error is a fault in a request, with S3's status, code and message (S3 API reference, "Error responses").
type Error struct {
	Status        int
	Code, Message string
	Details       []object.Field // additional elements of the XML
	Allow         string         // the header field of a 405
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

// Faults in the target.
var (
	ErrInvalidURI        = &Error{Status: 400, Code: "InvalidURI", Message: "Couldn't parse the specified URI."}
	ErrKeyTooLong        = &Error{Status: 400, Code: "KeyTooLongError", Message: "Your key is too long."}
	ErrGetOnly           = &Error{Status: 405, Code: "MethodNotAllowed", Message: "The specified method is not allowed against this resource.", Allow: "GET"}
	errInvalidVersionID  = &Error{Status: 400, Code: "InvalidArgument", Message: "Invalid version id specified."}
	errInvalidPart       = &Error{Status: 400, Code: "InvalidArgument", Message: "Part number must be an integer between 1 and 10000, inclusive."}
	errInvalidOverride   = &Error{Status: 400, Code: "InvalidArgument", Message: "A response-* parameter has a value that no header may have."}
	errTwoResources      = &Error{Status: 400, Code: "InvalidRequest", Message: "Conflicting query string parameters."}
	errRepeatedParameter = &Error{Status: 400, Code: "InvalidArgument", Message: "A query string parameter is given twice."}
	errInvalidSetting    = &Error{Status: 400, Code: "InvalidArgument", Message: "An x-amz-* parameter has a name or a value that no header may have."}
	errInvalidListType   = &Error{Status: 400, Code: "InvalidArgument", Message: "Invalid List Type: list-type must be 2."}
	errInvalidToken      = &Error{Status: 400, Code: "InvalidArgument", Message: "The continuation token provided is incorrect."}
	errInvalidMaxKeys    = &Error{Status: 400, Code: "InvalidArgument", Message: "Argument max-keys must be an integer between 0 and 2147483647."}
	errInvalidEncoding   = &Error{Status: 400, Code: "InvalidArgument", Message: "Invalid Encoding Method specified in Request."}
)

// Faults in the body.
var (
	ErrLengthNeeded = &Error{Status: 411, Code: "MissingContentLength", Message: "You must provide the Content-Length HTTP header."}
	ErrWrongLength  = &Error{Status: 400, Code: "IncompleteBody", Message: "You did not provide the number of bytes specified by the Content-Length HTTP header"}
	ErrMalformedXML = &Error{Status: 400, Code: "MalformedXML", Message: "The XML you provided was not well-formed or did not validate against our published schema"}
	errBrokenChunk  = &Error{Status: 400, Code: "IncompleteBody", Message: "The request body terminated unexpectedly"}
	errBadDigest    = &Error{Status: 400, Code: "BadDigest", Message: "The Content-MD5 or checksum value that you specified did not match what the server received."}
)

// InvalidArgument returns S3's error for one parameter or header field.
func InvalidArgument(message, name, value string) *Error {
	return &Error{
		Status: 400, Code: "InvalidArgument", Message: message,
		Details: []object.Field{{Name: "ArgumentName", Value: name}, {Name: "ArgumentValue", Value: value}},
	}
}
