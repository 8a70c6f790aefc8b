// Reads and writes protobuf messages field by field. The client looks into a few messages only; all
// others pass through it as bytes, so it needs no generated classes and no libprotobuf.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cluster::v1client {

struct Field {
  std::uint32_t number = 0;
  std::uint64_t value = 0;     // A number's value; the bits of a floating-point number.
  std::string_view bytes{};    // The content of a string, bytes or a message.
  std::string_view encoded{};  // The whole field as it is in the message.
};

// Returns the fields of a message one after the other. The message must outlive what is returned.
class MessageReader {
 public:
  explicit MessageReader(std::string_view message) : rest_(message) {}

  // Returns nothing at the end, and from the first malformed field on.
  std::optional<Field> next();
  bool is_malformed() const { return is_malformed_; }

 private:
  std::string_view rest_;
  bool is_malformed_ = false;
};

// Return the last value of a field, as protobuf's own parsers do, or nothing.
std::optional<std::uint64_t> find_number(std::string_view message, std::uint32_t number);
std::optional<std::string_view> find_bytes(std::string_view message, std::uint32_t number);

// Returns the value of a string or message; empty if it is not set.
std::string_view bytes_of(std::string_view message, std::uint32_t number);
std::vector<std::string_view> all_bytes_of(std::string_view message, std::uint32_t number);
double real_of(std::string_view message, std::uint32_t number, double otherwise);

// Returns the message without a field.
std::string without(std::string_view message, std::uint32_t number);

// Returns the 16 bytes of a random UUID, which Mesos uses as versions.
std::string make_uuid();

class MessageWriter {
 public:
  MessageWriter() = default;
  explicit MessageWriter(std::string message) : message_(std::move(message)) {}  // Appends to it.

  MessageWriter& number(std::uint32_t field, std::uint64_t value);
  MessageWriter& real(std::uint32_t field, double value);
  MessageWriter& bytes(std::uint32_t field, std::string_view value);
  MessageWriter& all_bytes(std::uint32_t field, const std::vector<std::string>& values);
  std::string take() { return std::move(message_); }

 private:
  std::string message_;
};

}  // namespace cluster::v1client
