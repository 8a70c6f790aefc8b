#include "adapters/docker/engine/detach_keys.hpp"

#include "base/text/parse.hpp"

namespace cluster::docker {

Result<DetachKeys> DetachKeys::parse(const std::string& text) {
  constexpr std::string_view controls = "@abcdefghijklmnopqrstuvwxyz[\\]^_";  // By their codes.
  constexpr std::size_t keys_max = 64;
  const Error invalid{Errc::invalid_argument, "Invalid detach keys (" + text +
                                                  ") provided; write up to 64 keys as in ctrl-a,x"};
  DetachKeys result;
  for (const std::string& key : split<std::string>(text.empty() ? "ctrl-p,ctrl-q" : text, ",")) {
    if (key.size() == 1 || key == "DEL") {
      result.keys_ += key == "DEL" ? '\x7f' : key.front();
    } else if (key.size() == 6 && key.starts_with("ctrl-") &&
               controls.find(key.back()) != controls.npos) {
      result.keys_ += static_cast<char>(controls.find(key.back()));
    } else {
      return invalid;
    }
  }
  if (result.keys_.size() > keys_max) return invalid;
  return result;
}

std::string DetachKeys::filter(std::string_view input) {
  if (keys_.empty()) return std::string(input);
  std::string passed;
  for (const char key : input) {
    if (were_pressed()) break;
    for (held_ += key; !keys_.starts_with(held_); held_.erase(0, 1)) passed += held_.front();
  }
  return passed;
}

}  // namespace cluster::docker
