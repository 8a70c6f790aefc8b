// Hosts the actors of this copy's pieces. The batches that wait for an actor run together, and one
// write stores its state and the number of each caller's batch. The write requires the revision
// that was read, so a former owner cannot undo anything. After any failure the actor is forgotten,
// and read again for the repeated batches.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/actors.hpp"
#include "functions/future_state.hpp"
#include "functions/rows.hpp"

namespace cluster::functions {

using cluster_detail::ActorTypeRef;

class ActorHost {
 public:
  explicit ActorHost(Parts& parts) : parts_(parts) {}
  ~ActorHost();

  void add_type(ActorTypeRef);
  void serve(IncomingCall, Promise<Bytes> end);
  void stop(const Piece&, const std::string& type);

 private:
  class Round;
  struct Request {
    Batch batch;
    Promise<Bytes> end;
    Bytes response{};
  };
  // A round takes these along to its thread.
  struct Memory {
    std::shared_ptr<void> object;
    ActorRow row;
    std::uint64_t token = 0;  // See `BatchResponse`.
  };
  struct Actor {
    ActorTypeRef type;
    std::string name;
    std::uint32_t piece = 0;
    std::optional<Revision> revision{};  // None until its row is read.
    Memory memory{};
    std::vector<Request> waiting{};
    std::vector<Request> running{};
    std::shared_ptr<Round> round{};
    bool is_busy = false;
  };
  using ActorRef = std::shared_ptr<Actor>;

  void go_on(const ActorRef&);
  void read(const ActorRef&);
  void on_ran(const ActorRef&, Round&);
  void answer(const ActorRef&);
  void drop(const ActorRef&, const Error& why);

  Parts& parts_;
  std::map<std::string, ActorTypeRef> types_;
  std::map<std::pair<std::string, std::string>, ActorRef> actors_;
};

}  // namespace cluster::functions
