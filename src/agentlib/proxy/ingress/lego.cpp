#include "agentlib/proxy/ingress/lego.hpp"

#include <algorithm>
#include <cstring>
#include <filesystem>

#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::proxy {
namespace {

constexpr std::string_view acme_scheme = "https://";
// This is shorter than the first backoff, so that two ingresses never order for one host at once.
constexpr const char* lego_seconds_max = "100";

// lego registers the key that it finds here, or gets the account that already has it.
Result<void> install_account_key(const AcmeOptions& options, const LegoOrder& order) {
  std::string server = options.server.substr(acme_scheme.size());
  server = server.substr(0, server.find_first_of("/?"));
  std::ranges::replace(server, ':', '_');
  const std::string keys = order.directory + "/accounts/" + server + "/" + options.email + "/keys";
  std::error_code error;
  std::filesystem::create_directories(keys, error);
  const int failed =
      error ? error.value()
            : agentlib::write_file(keys, options.email + ".key", order.account_key, {});
  if (failed == 0) return {};
  return Error{Errc::storage, "cannot write " + keys + ": " + std::strerror(failed)};
}

Result<std::string> run_lego(const AcmeOptions& options, const LegoOrder& order,
                             const std::stop_token& stop) {
  if (auto installed = install_account_key(options, order); !installed) return installed.error();
  // Nothing reads the web root. It only keeps lego from listening itself.
  agentlib::SubprocessOptions command{
      .arguments = {"timeout", "--verbose", lego_seconds_max, agentlib::find_program("lego"),
                    "--accept-tos", "--server=" + options.server, "--email=" + options.email,
                    "--path=" + order.directory, "--domains=" + order.host, "--key-type=ec256",
                    "--http", "--http.webroot=" + order.directory, "run"},
      .environment = {}};
  if (!options.ca_file.empty()) command.environment["LEGO_CA_CERTIFICATES"] = options.ca_file;
  const auto lego = agentlib::Subprocess::start(command);
  if (!lego) return lego.error();
  const std::stop_callback on_stop(stop, [&] { (*lego)->kill(); });
  if (auto done = (*lego)->finish(); !done) {
    std::string why = done.error().context;
    if (why.starts_with("timeout")) why.replace(0, std::strlen("timeout"), "lego");
    // Its progress messages precede the reason.
    if (const auto reason = why.rfind("Could not obtain"); reason != std::string::npos)
      why.erase(0, reason);
    return Error{done.error().code, why};
  }
  const std::string stem = order.directory + "/certificates/" + order.host;
  const auto chain = agentlib::read_file(stem + ".crt");
  const auto key = agentlib::read_file(stem + ".key");
  if (!chain || !key)
    return Error{Errc::failed, "lego has not written " + stem + ".crt and its key"};
  return *chain + "\n" + *key;
}

}  // namespace

Result<void> check_acme_options(const AcmeOptions& options) {
  if (!options.server.starts_with(acme_scheme) || options.server == acme_scheme) {
    return Error{Errc::invalid_argument, "the ACME server is '" + options.server +
                                             "'; write the https:// URL of its directory"};
  }
  if (options.email.find('@') == std::string::npos ||
      options.email.find_first_of("/ ") != std::string::npos) {
    return Error{Errc::invalid_argument,
                 "the ACME contact is '" + options.email + "'; write an email address"};
  }
  if (!options.ca_file.empty() && !agentlib::read_file(options.ca_file)) {
    return Error{Errc::invalid_argument, "cannot read the CA file " + options.ca_file};
  }
  if (agentlib::has_program("lego")) return {};
  return Error{Errc::unsupported, "ACME needs lego, which is not installed (package lego)"};
}

Result<std::string> order_certificate(const AcmeOptions& options, const LegoOrder& order,
                                      const std::stop_token& stop) {
  std::error_code ignored;
  std::filesystem::remove_all(order.directory, ignored);
  auto certificate = run_lego(options, order, stop);
  std::filesystem::remove_all(order.directory, ignored);
  return certificate;
}

}  // namespace cluster::proxy
