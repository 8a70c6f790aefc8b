// Finds addresses of other nodes: from files, names and commands.
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstring>
#include <fstream>
#include <iterator>

#include "base/files/spawn.hpp"
#include "base/text/parse.hpp"
#include "cluster/formation.hpp"
#include "cluster/text.hpp"

namespace cluster {
namespace {

using Found = Result<std::vector<Endpoint>>;

constexpr std::size_t output_max = 64u << 10;
constexpr auto command_time_max = std::chrono::seconds(10);

Error not_understood(std::string what) { return Error{Errc::invalid_argument, std::move(what)}; }

// Parses one address per line; `source` begins the error.
Found parse_lines(const std::string& source, std::string_view text) {
  std::vector<Endpoint> endpoints;
  for (std::string_view line : split(text, "\n")) {
    line = line.substr(0, line.find('#'));
    std::size_t first = line.find_first_not_of(" \t\r");
    if (first == std::string_view::npos) continue;
    line = line.substr(first, line.find_last_not_of(" \t\r") - first + 1);
    auto endpoint = parse_endpoint(line);
    if (!endpoint) return not_understood(source + ": " + endpoint.error().context);
    endpoints.push_back(*std::move(endpoint));
  }
  return endpoints;
}

Found read_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return Error{Errc::not_found, "cannot read " + path + ": " + std::strerror(errno)};
  auto text = decode_text(std::string{std::istreambuf_iterator<char>(file), {}});
  if (!text) return not_understood(path + ":" + text.error().context);
  return parse_lines(path, *text);
}

Found resolve(const std::string& name, std::uint16_t port) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  int failure = ::getaddrinfo(name.c_str(), nullptr, &hints, &list);
  if (failure != 0) {
    return Error{Errc::not_found, "no address for '" + name + "': " + ::gai_strerror(failure)};
  }
  std::vector<Endpoint> endpoints;
  for (const addrinfo* at = list; at != nullptr; at = at->ai_next) {
    char host[NI_MAXHOST];
    if (::getnameinfo(at->ai_addr, at->ai_addrlen, host, sizeof host, nullptr, 0, NI_NUMERICHOST) ==
        0) {
      endpoints.push_back({.host = host, .port = port});
    }
  }
  ::freeaddrinfo(list);
  return endpoints;
}

// Starts the shell in its own process group, so that the whole group can be killed.
Result<pid_t> start_shell(const std::string& line, int output) {
  const Spawn shell{.arguments = {"/bin/sh", "-c", line},
                    .files = {Spawn::null_input, output},
                    .signals = Spawn::Signals::unblocked,
                    .has_own_group = true};
  if (const pid_t process = shell.start(); process > 0) return process;
  return Error{Errc::failed, "cannot start /bin/sh: " + std::string(std::strerror(errno))};
}

// Reads until the other end is closed. Returns false if that takes too long or yields too much.
bool read_all(int input, std::string& text) {
  const auto deadline = std::chrono::steady_clock::now() + command_time_max;
  while (text.size() < output_max) {
    auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
        deadline - std::chrono::steady_clock::now());
    pollfd wait{.fd = input, .events = POLLIN, .revents = 0};
    if (left.count() <= 0 || ::poll(&wait, 1, static_cast<int>(left.count())) == 0) return false;
    char part[4096];
    ssize_t got = ::read(input, part, sizeof part);
    if (got == 0) return true;
    if (got < 0 && errno != EINTR) return false;
    if (got > 0) text.append(part, static_cast<std::size_t>(got));
  }
  return false;
}

Found run(const std::string& line) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) {
    return Error{Errc::failed, "no pipe: " + std::string(std::strerror(errno))};
  }
  auto process = start_shell(line, ends[1]);
  ::close(ends[1]);
  std::string text;
  bool is_whole = process && read_all(ends[0], text);
  ::close(ends[0]);
  if (!process) return std::move(process).error();
  if (!is_whole) ::kill(-*process, SIGKILL);
  const int status = reap_child(*process).value_or(0);
  if (!is_whole) return Error{Errc::timed_out, "'" + line + "' takes too long or prints too much"};
  if (status != 0) return Error{Errc::failed, "'" + line + "' failed"};
  return parse_lines("'" + line + "'", text);
}

}  // namespace

Discovery Discovery::list(std::vector<Endpoint> endpoints) {
  return Discovery([endpoints = std::move(endpoints)]() -> Found { return endpoints; });
}

Discovery Discovery::file(std::string path) {
  return Discovery([path = std::move(path)] { return read_file(path); });
}

Discovery Discovery::dns(std::string name, std::uint16_t port) {
  return Discovery([name = std::move(name), port] { return resolve(name, port); });
}

Discovery Discovery::command(std::string line) {
  return Discovery([line = std::move(line)] { return run(line); });
}

Discovery Discovery::function(Find find) { return Discovery(std::move(find)); }

Result<Discovery> Discovery::parse(std::string_view text) {
  auto rest_after = [&](std::string_view prefix) {
    return text.starts_with(prefix) ? std::string(text.substr(prefix.size())) : std::string();
  };
  if (auto path = rest_after("file:"); !path.empty()) return file(std::move(path));
  if (auto line = rest_after("exec:"); !line.empty()) return command(std::move(line));
  if (auto place = rest_after("dns:"); !place.empty()) {
    auto endpoint = parse_endpoint(place);
    if (!endpoint) return std::move(endpoint).error();
    return dns(std::move(endpoint->host), endpoint->port);
  }
  auto endpoints = parse_endpoints(text);
  if (endpoints) return list(*std::move(endpoints));
  return not_understood(endpoints.error().context +
                        "; or file:PATH, dns:NAME:PORT, exec:COMMAND that prints addresses");
}

Result<std::vector<Endpoint>> Discovery::find() const {
  return find_ ? find_() : Found(std::vector<Endpoint>{});
}

}  // namespace cluster
