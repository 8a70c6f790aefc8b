// Converts messages and their rows to and from JSON. Readers ignore unknown fields.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "base/shape.hpp"
#include "cluster/result.hpp"

namespace cluster::wire {

std::string print_message(const Shape&, const void* message);
Result<void> read_message(std::string_view json, const Shape&, void* message);

template <class Message>
std::string to_json(const Message& message) {
  return print_message(shape_of<Message>(), &message);
}

template <class Message>
Result<Message> parse_message(std::string_view json) {
  Message message{};
  if (auto done = read_message(json, shape_of<Message>(), &message); !done)
    return std::move(done).error();
  return message;
}

}  // namespace cluster::wire
