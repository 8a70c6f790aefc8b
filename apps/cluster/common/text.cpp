#include "text.hpp"

#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <random>
#include <utility>

#include "cluster/client/json.hpp"

namespace cluster::app {

std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return lower;
}

WallTime wall_now() {
  return std::chrono::time_point_cast<std::chrono::milliseconds>(std::chrono::system_clock::now());
}

std::string number(Position position) { return std::to_string(position.value()); }

std::uint64_t random_number() {
  std::random_device device;
  return std::uniform_int_distribution<std::uint64_t>()(device);
}

std::string called_name() {
  const std::string_view name = ::program_invocation_short_name;
  // Tests and programs that contain this code have other names.
  return std::string(name.ends_with("cluster") ? name : "cluster");
}

std::string with_called_name(std::string text) {
  const std::string called = called_name();
  if (called == "cluster") return text;
  for (const std::string_view start : {"`", "  ", "$(", "Usage: "}) {
    const std::string command = std::string(start) + "cluster ";
    for (auto at = text.find(command); at != std::string::npos; at = text.find(command, at + 1)) {
      text.replace(at + start.size(), std::string_view("cluster").size(), called);
    }
  }
  return text;
}

void complain(std::string_view text) {
  std::string line = for_terminal("cluster: " + with_called_name(std::string(text)) + "\n");
  // While a terminal belongs to a command elsewhere, a new line does not begin at its left.
  termios terminal{};
  const bool is_raw = ::tcgetattr(STDERR_FILENO, &terminal) == 0 && (terminal.c_oflag & OPOST) == 0;
  if (is_raw) line.insert(line.size() - 1, "\r");
  std::fwrite(line.data(), 1, line.size(), stderr);
}

std::string sentence_of(const Error& error) {
  constexpr std::string_view separator = ": ";
  const std::string message = error.message();  // Begins with the code.
  if (error.context.empty()) return message;
  return message.substr(to_string(error.code).size() + separator.size());
}

namespace {
bool are_errors_json = false;
}

void print_errors_as_json() { are_errors_json = true; }

int fail(const Error& error) {
  complain(sentence_of(error));
  if (are_errors_json) std::fputs((error_to_json(error) + "\n").c_str(), stderr);
  return error.code == Errc::invalid_argument ? 2 : 1;
}

}  // namespace cluster::app
