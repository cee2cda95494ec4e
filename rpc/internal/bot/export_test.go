package bot

// OperationID lets a test write as a former leader would.
var OperationID = operationID
