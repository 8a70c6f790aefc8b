#include "agentlib/network/proxy/ingress/lego.hpp"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <sstream>
#include <utility>
#include <vector>

#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::proxy {
namespace {

constexpr std::string_view acme_scheme = "https://";
// This is shorter than the first backoff, so that two ingresses never order for one host at once.
constexpr std::chrono::seconds lego_time_max{100};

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

struct ExternalAccount {
  std::string id{};
  std::string key{};
};

Result<ExternalAccount> read_external_account(const std::string& file) {
  ExternalAccount account;
  std::istringstream words(agentlib::read_file(file).value_or(""));
  if (file.empty() || words >> account.id >> account.key) return account;
  return Error{Errc::invalid_argument,
               "cannot read the external account binding from " + file +
                   "; it must have the key id and the HMAC key, on two lines"};
}

// The commands of one order, which share a time limit.
class LegoCommands {
 public:
  LegoCommands(const AcmeOptions& options, const LegoOrder& order, ExternalAccount external,
               std::stop_token stop)
      : options_(options), order_(order), external_(std::move(external)), stop_(std::move(stop)) {}

  // Debian's lego does not know its version. Only 5 and later have the command "accounts".
  Result<void> obtain() const {
    return run({{"help", "accounts"}}) ? with_lego_5() : with_lego_4();
  }

 private:
  using Arguments = std::vector<std::string>;

  Arguments account() const {
    return {"--server=" + options_.server, "--email=" + options_.email,
            "--path=" + order_.directory, "--key-type=ec256"};
  }
  // Nothing reads the web root. It only keeps lego from listening itself.
  Arguments certificate() const {
    return {"--accept-tos", "--domains=" + order_.host, "--http",
            "--http.webroot=" + order_.directory};
  }

  Result<void> with_lego_4() const {
    if (auto installed = install_account_key(options_, order_); !installed) return installed;
    Arguments binding;
    if (!external_.id.empty())
      binding = {"--eab", "--kid=" + external_.id, "--hmac=" + external_.key};
    return run({account(), certificate(), binding, {"run"}});
  }

  // It registers only keys of its own, so a new account gets the shared key by a rollover.
  Result<void> with_lego_5() const {
    std::error_code ignored;
    std::filesystem::create_directories(order_.directory, ignored);
    if (const int failed =
            agentlib::write_file(order_.directory, "account.key", order_.account_key, {}))
      return Error{Errc::storage,
                   "cannot write " + order_.directory + ": " + std::strerror(failed)};
    const std::string key = "--private-key=" + order_.directory + "/account.key";
    auto done = run({{"accounts", "recover", key}, account()});
    const std::string lego_output = done ? "" : done.error().context;
    if (lego_output.contains("accountDoesNotExist")) {
      done = run({{"accounts", "register", "--accept-tos"}, account()});
      if (done) done = run({{"accounts", "keyrollover", key}, account()});
    }
    return done ? run({{"run"}, account(), certificate()}) : done;
  }

  Result<void> run(std::initializer_list<Arguments> parts) const {
    const auto left =
        std::chrono::ceil<std::chrono::seconds>(end_ - std::chrono::steady_clock::now());
    // lego 5 asks for confirmation, and prints its errors to stdout.
    agentlib::SubprocessOptions command{
        .arguments = {"sh", "-c", "exec \"$@\" >&2 <<END\ny\nEND\n", "sh", "timeout", "--verbose",
                      std::to_string(std::max(left, std::chrono::seconds(1)).count()),
                      agentlib::find_program("lego")},
        .environment = {}};
    for (const Arguments& part : parts)
      command.arguments.insert(command.arguments.end(), part.begin(), part.end());
    if (!external_.id.empty())
      command.environment = {
          {"LEGO_EAB", "true"}, {"LEGO_EAB_KID", external_.id}, {"LEGO_EAB_HMAC", external_.key}};
    if (!options_.ca_file.empty()) command.environment["LEGO_CA_CERTIFICATES"] = options_.ca_file;
    const auto lego = agentlib::Subprocess::start(command);
    if (!lego) return lego.error();
    const std::stop_callback on_stop(stop_, [&] { (*lego)->kill(); });
    const auto done = (*lego)->finish();
    if (done) return {};
    std::string output = done.error().context;
    if (output.starts_with("sh")) output.replace(0, std::strlen("sh"), "lego");
    // Its progress messages precede the reason.
    for (const char* start : {"Could not obtain", "obtain certificate:"}) {
      if (const auto reason = output.rfind(start); reason != output.npos) output.erase(0, reason);
    }
    return Error{done.error().code, output};
  }

  const AcmeOptions& options_;
  const LegoOrder& order_;
  ExternalAccount external_;
  std::stop_token stop_;
  std::chrono::steady_clock::time_point end_ = std::chrono::steady_clock::now() + lego_time_max;
};

Result<std::string> run_lego(const AcmeOptions& options, const LegoOrder& order,
                             const std::stop_token& stop) {
  const auto external = read_external_account(options.eab_file);
  if (!external) return external.error();
  if (auto done = LegoCommands(options, order, *external, stop).obtain(); !done)
    return done.error();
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
  if (auto external = read_external_account(options.eab_file); !external) return external.error();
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
