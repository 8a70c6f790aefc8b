// Sends this copy's keyed calls to the owners of their keys, again and again until one answers.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "functions/future_state.hpp"
#include "functions/submission.hpp"

namespace cluster::functions {

// A piece that moves restarts its calls, so it moves only if it must.
inline const WorkSpec keyed_spec{.count = 16, .is_sticky = true, .moves_max = 16};

class KeyedCaller {
 public:
  explicit KeyedCaller(Parts&);

  void begin(Completer, std::string key, RecipeRef);
  void abandon(CallNumber, Errc why);
  void send_waiting();
  bool has_unstored() const;

  void on(LinkId, const KeyedNews&);
  void on_lost(LinkId);
  void on_closed();

 private:
  struct Asked {
    Keyed request;
    Completer future;
    LinkId link{};
    bool is_stored = false;
  };

  void send(Asked&);
  void wait(Asked&);

  Parts& parts_;
  std::optional<LateKind> kind_;  // None without a `Work`.
  std::map<CallNumber, Asked> calls_;
  std::set<CallNumber> waiting_;
};

}  // namespace cluster::functions
