// Finds the key sequence with which a client leaves a terminal and lets its command go on. Pure.
#pragma once

#include <string>
#include <string_view>

#include "cluster/result.hpp"

namespace cluster::docker {

class DetachKeys {
 public:
  DetachKeys() = default;  // It passes all input on.
  // Parses "ctrl-a,x". An empty text means "ctrl-p,ctrl-q".
  static Result<DetachKeys> parse(const std::string& text);

  // Returns the input for the command. The beginning of the sequence is held back.
  std::string filter(std::string_view input);
  bool were_pressed() const { return !keys_.empty() && held_ == keys_; }

 private:
  std::string keys_;
  std::string held_;
};

}  // namespace cluster::docker
