// The library cluster::proxy only links cluster::agentlib, whose network module has the proxy. A
// static library needs a source file.
