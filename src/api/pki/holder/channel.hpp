// A blocking client of the enrollment lane. It sends a request only to a verified master, and
// follows redirects. One thread uses it at a time.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <vector>

#include "api/pki/holder/state.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::pki {

// Certificates that any thread may replace.
class SharedCertificates final : public CertificateSource {
 public:
  void set(Certificates);
  Result<std::shared_ptr<const Certificates>> certificates() override;

 private:
  std::mutex mutex_;
  std::shared_ptr<const Certificates> current_;
};

struct Exchange {
  std::vector<Endpoint> masters{};
  std::function<Result<void>(const Greeting&)> verify{};
  std::function<Request(const Greeting&)> request{};
  Time deadline{};
  bool waits_for_leader = false;
};

class Channel final : private runtime::SessionHandler {
 public:
  explicit Channel(runtime::Host& host) : host_(host) {}
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;
  ~Channel() override;

  // A refusal is returned as its error. Fails at once if no master can be reached.
  Result<Response> ask(const Exchange&, const std::stop_token& stop = {});
  void disconnect();

 private:
  using SessionId = runtime::SessionId;

  struct Event {
    SessionId session;
    Result<Response> response;
    std::string certificate{};
  };

  Result<void> connect(const Exchange&, std::vector<Endpoint>& untried, const std::stop_token&);
  Result<Response> send(const Request&, Time deadline, const std::stop_token&);
  std::optional<Event> next_event(Time deadline, const std::stop_token&);
  void close(SessionId);

  // These run on the node thread.
  void on_open(SessionId, const Endpoint&) override;
  void on_message(SessionId, Bytes) override;
  void on_close(SessionId, const Error& why) override;
  void push(Event);

  runtime::Host& host_;
  SessionId session_;
  Greeting greeting_;
  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<Event> events_;
};

}  // namespace cluster::pki
