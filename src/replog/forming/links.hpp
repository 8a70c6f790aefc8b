// Sends sealed requests and responses on the forming lane: to addresses whose owner is unknown, and
// from any node that proves that it has the secret. Node thread only.
//
// A request that can't be sent now is lost or, if a session is being opened, sent later; only the
// newest of each kind is kept. Callers must repeat their requests.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "replog/forming/core.hpp"
#include "replog/forming/messages.hpp"
#include "replog/forming/seal.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::forming {

class LinkUser {
 public:
  virtual ~LinkUser() = default;
  // The user answers with `Links::answer`, immediately or later.
  virtual void on_request(runtime::SessionId, KeyKind, const Message&) = 0;
  virtual void on_response(const Endpoint& asked, const Message&, const Certified&) = 0;
  // Requests to this address are lost.
  virtual void on_unreachable(const Endpoint& asked, const Error& why) = 0;
};

class Links final : private runtime::SessionHandler {
 public:
  // Sessions that use a kind of secret that is empty here are refused.
  struct Secrets {
    std::string secret;
    std::string members;
  };

  Links(runtime::Host&, runtime::ListenerId, Secrets, LinkUser&);
  ~Links() override;
  Links(const Links&) = delete;
  Links& operator=(const Links&) = delete;

  void ask(const Endpoint&, KeyKind, const Message&);
  void answer(runtime::SessionId, const Message&);
  Certified certified(runtime::SessionId) const;
  std::uint64_t refused() const { return refused_; }

 private:
  struct Dialed {
    Endpoint to;
    KeyKind kind;
    Nonce nonce;
    std::optional<Seal> seal;  // Set once the other end has sent its opening too.
    std::vector<Message> waiting;
  };
  struct Accepted {
    Time since;
    std::optional<Seal> seal;
    KeyKind kind = KeyKind::secret;
    bool has_proved = false;
  };

  void on_open(runtime::SessionId, const Endpoint& peer) override;
  void on_message(runtime::SessionId, Bytes) override;
  void on_close(runtime::SessionId, const Error& why) override;
  void take_answer(runtime::SessionId, Dialed&, const Bytes&);
  void take_request(runtime::SessionId, Accepted&, const Bytes&);
  Result<void> open_accepted(runtime::SessionId, Accepted&, const Bytes&);
  void refuse(runtime::SessionId, const Error& why);
  void lose(runtime::SessionId, const Error& why);
  void drop_silent();
  const std::string& secret_of(KeyKind) const;
  Nonce draw();

  runtime::Host& host_;
  runtime::ListenerId listener_;
  Secrets secrets_;
  LinkUser& user_;
  Logger log_;
  std::map<runtime::SessionId, Dialed> dialed_;
  std::map<std::pair<Endpoint, KeyKind>, runtime::SessionId> by_address_;
  std::map<runtime::SessionId, Accepted> accepted_;
  std::uint64_t refused_ = 0;
  Time tell_refused_at_{};
};

}  // namespace cluster::forming
