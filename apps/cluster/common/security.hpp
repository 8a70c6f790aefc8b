// Determines from a command's options how it secures its connections.
#pragma once

#include <optional>
#include <string>

#include "cli.hpp"
#include "cluster/result.hpp"
#include "cluster/tls.hpp"

namespace cluster::app {

// How connections are secured: by a directory, by three files, or not at all (plain text).
struct SecurityOptions {
  std::string directory;  // --certs: a folder with cert.pem, key.pem and ca.pem.
  std::string chain;      // --cert, --key, --ca
  std::string key;
  std::string authorities;
  bool insecure = false;
  // Stands before the names of these options where they would mean something else: "cluster-".
  std::string prefix;
  std::optional<Tls>
      managed;  // A daemon's certificate that the cluster renews. It replaces the others.
};

// Adds --certs and its alternatives, which are the same for every command that listens or connects.
// `otherwise` describes the default for the help text.
void add_security(CliCommand, SecurityOptions&, const std::string& otherwise = {});

// Returns what the options name, or `monostate` if they name nothing. Certificates are read and
// checked, so that problems are reported at once.
Result<Security> named_security(const SecurityOptions&);

// Does the same for a daemon, which requires one of these options.
Result<Security> daemon_security(const SecurityOptions&);

// Returns the certificates in a folder of `cluster certs`.
Security tls_in(const std::string& folder);

}  // namespace cluster::app
