#include "agentlib/network/proxy/ingress/password_checker.hpp"

#include <dlfcn.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <list>
#include <utility>

#include "base/files/worker.hpp"
#include "base/random.hpp"
#include "runtime/net/tls/hmac.hpp"

namespace cluster::proxy {
namespace {

constexpr int password_threads = 2;  // One service occupies at most one.
constexpr std::size_t login_line_max = 2048;
constexpr std::size_t login_callers_max = 128;
constexpr std::size_t waiting_logins_max = 512;
constexpr std::chrono::seconds login_read_timeout{10};
constexpr std::chrono::milliseconds login_poll_interval{200};

constexpr std::string_view password_action = R"lua(
local function ask(socket, attempt)
  if not socket:connect("127.0.0.1", port) then return nil end
  socket:send(caller_secret .. "\n")
  if socket:receive("*l") ~= checker_secret then return nil end
  socket:send(attempt .. "\n")
  return tonumber(socket:receive("*l") or "")
end

core.register_action("check_password", {"http-req"}, function(txn, service)
  local password = txn.sf:http_auth_pass()
  local verdict = 401
  if not password:find("\n", 1, true) then
    local socket = core.tcp()
    socket:settimeout(120)
    verdict = ask(socket, table.concat(
      {service, txn:get_var("txn.client"), txn:get_var("txn.hash"), password}, " "))
    socket:close()
  end
  txn:set_var("txn.verdict", verdict or 503)
end, 1)
)lua";

using CryptFunction = char* (*)(const char* password, const char* setting, void** data, int* size);

// HAProxy depends on this library, so programs without an ingress need not link it.
CryptFunction system_crypt() {
  static const CryptFunction function = []() -> CryptFunction {
    for (const char* name : {"libcrypt.so.1", "libcrypt.so.2"}) {
      if (void* library = ::dlopen(name, RTLD_NOW | RTLD_LOCAL))
        return reinterpret_cast<CryptFunction>(::dlsym(library, "crypt_ra"));
    }
    return nullptr;
  }();
  return function;
}

const char* verdict_on_login(const LoginAttempt& attempt) {
  if (system_crypt() == nullptr) return "503";
  void* data = nullptr;
  int size = 0;
  const char* hash = system_crypt()(attempt.password.c_str(), attempt.hash.c_str(), &data, &size);
  const bool is_right = hash != nullptr && net::is_same_hmac(hash, attempt.hash);
  std::free(data);
  return is_right ? "200" : "401";
}

std::string new_checker_secret() {
  return std::to_string(system_random()) + "-" + std::to_string(system_random());
}

// The lines are so short that they always fit into the socket's buffer.
void send_checker_line(const net::Descriptor& socket, std::string line) {
  line += '\n';
  ::send(socket.get(), line.data(), line.size(), MSG_NOSIGNAL);
}

}  // namespace

Result<std::unique_ptr<PasswordChecker>> PasswordChecker::open(const Logger& logger) {
  auto listener = net::open_listener({.host = "127.0.0.1", .port = 0});
  if (!listener) return std::move(listener).error();
  if (system_crypt() == nullptr)
    logger.error("users with slow password hashes cannot log in; install libxcrypt");
  return std::unique_ptr<PasswordChecker>(new PasswordChecker(*std::move(listener)));
}

PasswordChecker::PasswordChecker(net::Descriptor listener)
    : listener_(std::move(listener)),
      caller_secret_(new_checker_secret()),
      own_secret_(new_checker_secret()) {
  threads_.push_back(agentlib::start_worker([this](const std::stop_token& stop) { serve(stop); }));
  for (int i = 0; i < password_threads; ++i) {
    threads_.push_back(
        agentlib::start_worker([this](const std::stop_token& stop) { check_passwords(stop); }));
  }
}

std::string PasswordChecker::lua_script() const {
  return "local port = " + std::to_string(net::local_endpoint(listener_.get()).port) +
         "\nlocal caller_secret = '" + caller_secret_ + "'\nlocal checker_secret = '" +
         own_secret_ + "'\n" + std::string(password_action);
}

void PasswordChecker::serve(const std::stop_token& stop) {
  std::list<Caller> callers;
  while (!stop.stop_requested()) {
    std::vector<pollfd> sockets{{.fd = listener_.get(), .events = POLLIN, .revents = 0}};
    for (const Caller& caller : callers)
      sockets.push_back({.fd = caller.socket.get(), .events = POLLIN, .revents = 0});
    ::poll(sockets.data(), sockets.size(), static_cast<int>(login_poll_interval.count()));
    const auto now = std::chrono::steady_clock::now();
    for (auto caller = callers.begin(); caller != callers.end();)
      caller =
          receive(*caller) && now < caller->deadline ? std::next(caller) : callers.erase(caller);
    auto [accepted, error] = net::accept_connection(listener_.get());
    if (accepted.get() >= 0) {
      if (callers.size() == login_callers_max) callers.pop_front();
      callers.push_back({.socket = std::move(accepted), .deadline = now + login_read_timeout});
    } else if (error == EMFILE || error == ENFILE) {
      std::this_thread::sleep_for(login_poll_interval);
    }
  }
}

bool PasswordChecker::receive(Caller& caller) {
  std::array<char, login_line_max> buffer{};
  const int connection = caller.socket.get();
  const ssize_t size = ::recv(connection, buffer.data(), buffer.size(), 0);
  if (size <= 0) return size < 0 && errno == EAGAIN;
  caller.input.append(buffer.data(), static_cast<std::size_t>(size));
  if (!caller.input.ends_with('\n')) return caller.input.size() < login_line_max;
  caller.input.pop_back();
  const std::string line = std::exchange(caller.input, {});
  if (!caller.is_trusted) {
    caller.is_trusted = net::is_same_hmac(line, caller_secret_);
    if (caller.is_trusted) send_checker_line(caller.socket, own_secret_);
    return caller.is_trusted;
  }
  const auto attempt = parse_login_attempt(line);
  const std::lock_guard lock(mutex_);
  if (attempt && waiting_.size() < waiting_logins_max && queue_.add(*attempt, connection)) {
    waiting_.emplace(connection, std::move(caller.socket));
    added_.notify_one();
  } else {
    send_checker_line(caller.socket, attempt ? "429" : "401");
  }
  return false;
}

void PasswordChecker::check_passwords(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  std::optional<LoginAttempt> attempt;
  const auto take_next = [&] { return (attempt = queue_.start_next()).has_value(); };
  while (added_.wait(lock, stop, take_next) && !stop.stop_requested()) {
    lock.unlock();
    const char* verdict = verdict_on_login(*attempt);
    lock.lock();
    for (const int connection : queue_.finish(*attempt))
      send_checker_line(waiting_.extract(connection).mapped(), verdict);
  }
}

}  // namespace cluster::proxy
