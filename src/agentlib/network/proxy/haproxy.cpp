#include "agentlib/network/proxy/haproxy.hpp"

#include <poll.h>
#include <signal.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <thread>

#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"
#include "base/text/parse.hpp"
#include "runtime/net/unix_socket.hpp"

namespace cluster::proxy {
namespace {

constexpr const char* file_name = "haproxy.cfg";
constexpr const char* refused_name = "refused.cfg";
constexpr const char* master_socket = "master.sock";    // Leads to the first process.
constexpr const char* control_socket = "control.sock";  // Leads to the one that serves clients.
constexpr std::chrono::seconds answer_time_max{5};
constexpr std::chrono::seconds reload_time_max{20};
constexpr std::chrono::milliseconds look_again_after{10};
constexpr std::size_t commands_length_max = 8000;  // It reads no more at once.

// Reads until the other side ends the connection.
Result<std::string> read_all(int socket) {
  std::string text;
  char part[4096];
  const auto until = std::chrono::steady_clock::now() + answer_time_max;
  for (;;) {
    const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
        until - std::chrono::steady_clock::now());
    pollfd ready{.fd = socket, .events = POLLIN, .revents = 0};
    if (left.count() <= 0 || ::poll(&ready, 1, static_cast<int>(left.count())) == 0) {
      return Error{Errc::timed_out, "haproxy does not answer"};
    }
    const ssize_t count = ::recv(socket, part, sizeof part, 0);
    if (count > 0) text.append(part, static_cast<std::size_t>(count));
    if (count == 0) return text;
    if (count < 0 && errno != EAGAIN && errno != EINTR) {
      // A new configuration ends the connections to the old process.
      return Error{Errc::unreachable, std::string("haproxy: ") + std::strerror(errno)};
    }
  }
}

// Returns the number that follows the first `before`; 0 if there is none.
long number_of(std::string_view text, std::string_view before) {
  const std::size_t at = text.find(before);
  if (at == text.npos) return 0;
  text.remove_prefix(at + before.size());
  return take_number<long>(text).value_or(0);
}

// Returns the errors in what HAProxy has written: "[ALERT]    (2361) : cannot bind socket". Without
// its pid they have the same text each time.
std::string errors_in(std::string_view text) {
  constexpr std::string_view mark = "[ALERT]";
  std::string errors;
  for (std::size_t at = text.find(mark); at != text.npos; at = text.find(mark, at + 1)) {
    const std::string_view line = text.substr(at, text.find('\n', at) - at);
    const std::size_t colon = line.find(" : ");
    if (colon == line.npos) continue;
    errors.append(errors.empty() ? "haproxy: " : "; ").append(line.substr(colon + 3));
  }
  return errors.empty() ? std::string(text) : errors;
}

}  // namespace

Result<std::string> Haproxy::ask(const char* socket, std::string text) const {
  auto connected = net::connect_unix(directory_ + "/" + socket);
  if (!connected) return std::move(connected).error();
  text += '\n';
  const ssize_t sent = ::send(connected->get(), text.data(), text.size(), MSG_NOSIGNAL);
  if (sent != static_cast<ssize_t>(text.size())) {
    return Error{Errc::unreachable, "haproxy does not read its commands"};
  }
  ::shutdown(connected->get(), SHUT_WR);
  return read_all(connected->get());
}

bool Haproxy::is_running() const {
  return net::may_have_listener(directory_ + "/" + master_socket);
}

long Haproxy::failed_reloads() const {
  const auto processes = ask(master_socket, "show proc");
  return processes ? number_of(*processes, "[failed: ") : -1;
}

Result<void> Haproxy::start() {
  // With a session of its own it does not end with the agent.
  auto started = agentlib::Subprocess::start(
      {.arguments = {"setsid", "--wait", agentlib::find_program("haproxy"), "-W", "-D", "-C",
                     directory_, "-S", std::string("unix@") + master_socket + ",mode,600", "-f",
                     file_name}});
  if (!started) return std::move(started).error();
  auto done = (*started)->finish();
  if (done) return done;
  return Error{done.error().code, errors_in(done.error().context)};
}

Result<void> Haproxy::configure(const std::string& configuration, const std::string& id) {
  if (agentlib::find_program("haproxy").empty()) {
    return Error{Errc::unsupported, "haproxy is not installed (package haproxy)"};
  }
  const long failures = failed_reloads();
  // A second one would take the sockets of the first, which nobody could reach any more.
  if (failures < 0 && is_running()) return Error{Errc::timed_out, "haproxy does not answer"};
  const auto last = agentlib::read_file(directory_ + "/" + file_name);
  if (const int error = agentlib::write_file(directory_, file_name, configuration, {})) {
    return Error{Errc::storage,
                 "cannot write " + directory_ + "/" + file_name + ": " + std::strerror(error)};
  }
  if (failures < 0) {
    if (auto started = start(); !started) return started;
  } else {
    static_cast<void>(ask(master_socket, "reload"));
  }
  const auto keep_last = [&] {
    if (failures < 0 || !last) return;
    agentlib::write_file(directory_, refused_name, configuration, {});
    agentlib::write_file(directory_, file_name, *last, {});
  };
  const auto until = std::chrono::steady_clock::now() + reload_time_max;
  while (std::chrono::steady_clock::now() < until) {
    const auto info = ask(control_socket, "show info");
    // The first process starts itself again, too. Until it answers, it would count as missing.
    const long failures_now = failed_reloads();
    const bool is_taken = info && info->find("description: " + id + "\n") != info->npos;
    if (is_taken && failures_now >= 0) return {};
    if (failures_now > std::max(failures, 0L)) {
      keep_last();
      return Error{Errc::failed,
                   "haproxy refuses its configuration, or a port is in use; see `haproxy -C " +
                       directory_ + " -c -f " + refused_name + "`"};
    }
    std::this_thread::sleep_for(look_again_after);
  }
  keep_last();
  return Error{Errc::timed_out, "haproxy did not take its configuration"};
}

Result<void> Haproxy::command(std::string_view commands) {
  while (!commands.empty()) {
    std::string some;
    while (!commands.empty()) {
      const std::string_view line = commands.substr(0, commands.find('\n'));
      if (!some.empty() && some.size() + line.size() > commands_length_max) break;
      some.append(some.empty() ? "" : "; ").append(line);
      commands.remove_prefix(std::min(line.size() + 1, commands.size()));
    }
    if (auto done = ask(control_socket, std::move(some)); !done) return std::move(done).error();
  }
  return {};
}

std::set<std::string> Haproxy::places() const {
  constexpr std::string_view before = "\n  bind ";
  const std::string text =
      agentlib::read_file(directory_ + "/" + file_name).value_or(std::string());
  std::set<std::string> places;
  for (std::size_t at = text.find(before); at != text.npos; at = text.find(before, at + 1)) {
    const std::size_t begin = at + before.size();
    places.insert(text.substr(begin, text.find_first_of(" \n", begin) - begin));
  }
  return places;
}

Result<std::string> Haproxy::statistics() const {
  return ask(control_socket, "show stat -1 3 -1");  // Without single servers.
}

void Haproxy::stop() {
  const auto processes = ask(master_socket, "show proc");
  if (!processes) return;
  // The first line below the heading is that of the process that started the others.
  const long pid = number_of(*processes, "\n");
  if (pid <= 1) return;
  ::kill(static_cast<pid_t>(pid), SIGTERM);
  const auto until = std::chrono::steady_clock::now() + answer_time_max;
  while (is_running() && std::chrono::steady_clock::now() < until) {
    std::this_thread::sleep_for(look_again_after);
  }
}

}  // namespace cluster::proxy
