#include "cluster/contexts.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <utility>

#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"
#include "cluster/rules.hpp"
#include "cluster/text.hpp"

namespace cluster {
namespace {

constexpr const char* current_context_file = "current-context";
constexpr Duration context_refresh_max = std::chrono::seconds(3);

// Empty if the user has no home.
std::string configuration_directory() {
  const char* base = std::getenv("XDG_CONFIG_HOME");
  if (base != nullptr && *base != '\0') return std::string(base) + "/cluster";
  const char* home = std::getenv("HOME");
  return home == nullptr || *home == '\0' ? "" : std::string(home) + "/.config/cluster";
}

}  // namespace

std::vector<std::string> Contexts::names() {
  std::vector<std::string> found;
  std::error_code error;
  for (std::filesystem::directory_iterator at(configuration_directory() + "/contexts", error), end;
       !error && at != end; at.increment(error)) {
    if (Credentials::exist_in(at->path())) found.push_back(at->path().filename());
  }
  std::ranges::sort(found);
  return found;
}

std::string Contexts::current() {
  const auto bytes = agentlib::read_file(configuration_directory() + "/" + current_context_file);
  const auto text = decode_text(bytes.value_or(std::string(local)));
  return std::string(text ? without_spaces(*text) : local);
}

Result<void> Contexts::use(std::string_view name) {
  if (name != local) {
    if (const auto known = open(std::string(name)); !known) return known.error();
  }
  if (name == current()) return {};
  const std::string base = configuration_directory();
  const int code = agentlib::write_file(base, current_context_file, fmt::format("{}\n", name),
                                        {.durable = true});
  return code == 0 ? Result<void>() : agentlib::system_error("write to " + base, code);
}

Result<std::string> Contexts::directory(const std::string& name) {
  if (!rules::is_id(name) || name == local) {
    return Error{
        Errc::invalid_argument,
        fmt::format("'{}' cannot name a saved context; use A-Z a-z 0-9 . _ -, and not '{}'", name,
                    local)};
  }
  const std::string base = configuration_directory();
  if (base.empty()) return Error{Errc::not_found, "contexts need HOME or XDG_CONFIG_HOME"};
  return base + "/contexts/" + name;
}

Result<Credentials> Contexts::open(const std::string& name, Duration refresh_timeout) {
  const auto path = directory(name);
  if (!path) return path.error();
  if (!Credentials::exist_in(*path))
    return Error{Errc::not_found,
                 fmt::format("there is no context '{}'; `cluster context list` shows all", name)};
  auto credentials = Credentials::open(*path);
  if (!credentials || refresh_timeout == Duration()) return credentials;
  // After other errors the certificate may still work, and the first call reports an outage.
  const auto fresh = credentials->refresh(std::min(refresh_timeout, context_refresh_max));
  if (fresh || fresh.error().code != Errc::permission) return credentials;
  return Error{Errc::permission, fmt::format("context '{}': {}", name, fresh.error().context)};
}

struct ContextClient::Impl {
  explicit Impl(const Credentials& credentials)
      : runtime(Runtime::threads({.security = credentials.tls()})) {}

  Runtime runtime;
  std::optional<Client> client;
};

ContextClient::ContextClient(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

Result<ContextClient> ContextClient::open(const std::string& name, Duration timeout) {
  const auto credentials = Contexts::open(name, timeout);
  if (!credentials) return credentials.error();
  auto impl = std::make_shared<Impl>(*credentials);
  auto connected =
      Client::connect(impl->runtime, {.masters = credentials->masters(), .timeout = timeout});
  if (!connected) return connected.error();
  const auto caller =
      connected->with({.timeout = context_refresh_max}).access_api().who_am_i().get();
  impl->client = connected->with_project(caller ? caller->project : std::string());
  return ContextClient(std::move(impl));
}

const Client& ContextClient::client() const { return *impl_->client; }

}  // namespace cluster
