// Decides which slow password check runs next, so that no service or client keeps the others
// waiting. Pure.
#pragma once

#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cluster::proxy {

struct LoginAttempt {
  std::string service{};
  std::string client{};
  std::string hash{};
  std::string password{};
  friend bool operator==(const LoginAttempt&, const LoginAttempt&) = default;
};

// Parses "SERVICE CLIENT HASH PASSWORD". The password may be empty or contain spaces.
std::optional<LoginAttempt> parse_login_attempt(std::string_view line);

class LoginQueue {
 public:
  // Returns false if the service or the client has too many attempts. Equal ones share a check.
  bool add(LoginAttempt, int connection);
  // Services take turns, and each has at most one running check.
  std::optional<LoginAttempt> start_next();
  // Ends a started check, and returns the connections that wait for its result.
  std::vector<int> finish(const LoginAttempt&);

 private:
  struct Check {
    LoginAttempt attempt{};
    std::vector<int> connections{};
  };
  struct Site {
    std::string service{};
    std::list<Check> checks{};  // Never empty.
    bool is_running = false;    // Applies to the first check.
  };
  std::list<Site> sites_;
};

}  // namespace cluster::proxy
