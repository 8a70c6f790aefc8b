#include "security.hpp"

#include <fmt/format.h>

#include "cluster/certificates.hpp"

namespace cluster::app {
namespace {

Result<Security> checked(const CertificateFiles& files, const std::string& option) {
  auto source = certificate_files(files);
  auto read = source->certificates();
  if (!read) return Error{Errc::invalid_argument, option + ": " + read.error().context};
  auto good = validate_certificates(**read);
  if (!good) {
    return Error{Errc::invalid_argument,
                 fmt::format("{}: {} ({}, {}, {})", option, good.error().context, files.chain,
                             files.key, files.authorities)};
  }
  return Security(Tls{std::move(source)});
}

}  // namespace

void add_security(CliCommand command, SecurityOptions& options, const std::string& otherwise) {
  constexpr const char* group = "Security";
  const std::string begin = "--" + options.prefix;
  command
      .option(begin + "certs", options.directory,
              "Directory with cert.pem, key.pem and ca.pem, made by `cluster certs`" + otherwise)
      .under(group);
  command
      .option(begin + "cert", options.chain,
              "File with the certificate; needs " + begin + "key and " + begin + "ca")
      .under(group);
  command.option(begin + "key", options.key, "File with the private key").under(group);
  command
      .option(begin + "ca", options.authorities,
              "File with the trusted CA certificates; enough for a client with a token")
      .under(group);
  command
      .flag("--insecure", options.insecure,
            "Plain text without authentication: anyone who can connect can run programs")
      .under(group);
}

Security tls_in(const std::string& folder) {
  return Tls{certificate_files(certificates_in(folder))};
}

Result<Security> named_security(const SecurityOptions& options) {
  bool has_files = !options.chain.empty() || !options.key.empty() || !options.authorities.empty();
  int named =
      (options.directory.empty() ? 0 : 1) + (has_files ? 1 : 0) + (options.insecure ? 1 : 0);
  if (named > 1) {
    return Error{Errc::invalid_argument,
                 "--certs, --cert with --key and --ca, and --insecure are three ways to say one "
                 "thing; choose one"};
  }
  if (options.insecure) return Security(Insecure{});
  if (!options.directory.empty()) {
    return checked(certificates_in(options.directory), "--" + options.prefix + "certs");
  }
  if (!has_files) return Security();
  if (options.chain.empty() != options.key.empty() || options.authorities.empty()) {
    return Error{Errc::invalid_argument,
                 "--cert, --key and --ca go together; a client with a token needs only --ca"};
  }
  return checked({.chain = options.chain, .key = options.key, .authorities = options.authorities},
                 options.chain.empty() ? "--ca" : "--cert");
}

Result<Security> daemon_security(const SecurityOptions& options) {
  if (options.managed) return Security(*options.managed);
  if (options.chain.empty() && !options.authorities.empty())
    return Error{Errc::invalid_argument, "--cert, --key and --ca go together"};
  auto named = named_security(options);
  if (!named || !std::holds_alternative<std::monostate>(*named)) return named;
  return Error{Errc::invalid_argument,
               "connections need certificates: --certs DIR (`cluster certs --help` makes them); or "
               "plain text by name: --insecure"};
}

}  // namespace cluster::app
