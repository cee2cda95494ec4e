package web

// Tests build their servers from the parts of Serve.
var NewServer, Split = newServer, split
