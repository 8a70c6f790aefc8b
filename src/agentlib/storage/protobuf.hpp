// Writes and reads the messages of CSI field by field. The agent does not link libprotobuf, because
// a build without the APIs of other systems does not have it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/result.hpp"

namespace cluster::agentlib {

using TextMap = std::map<std::string, std::string>;

// Composes a message. Empty texts and zeros are left out, because they are the defaults.
class ProtoWriter {
 public:
  ProtoWriter& number(int field, std::uint64_t value);
  ProtoWriter& text(int field, std::string_view value);
  ProtoWriter& texts(int field, const std::vector<std::string>& values);
  ProtoWriter& map(int field, const TextMap& values);
  ProtoWriter& message(int field, const ProtoWriter& value);  // Also if it is empty.

  const std::string& bytes() const { return bytes_; }

 private:
  ProtoWriter& delimited(int field, std::string_view value);

  std::string bytes_;
};

// The fields of a message. One that is missing has its default. The bytes must outlive it.
class ProtoMessage {
 public:
  // Fails with `protocol`. Inner messages are examined when they are asked for.
  static Result<ProtoMessage> parse(std::string_view bytes);

  std::uint64_t number(int field) const;
  std::string_view text(int field) const;
  Result<ProtoMessage> message(int field) const { return parse(text(field)); }
  Result<std::vector<ProtoMessage>> messages(int field) const;
  Result<TextMap> map(int field) const;

 private:
  struct Field {
    std::uint64_t id = 0;
    bool is_number = false;
    std::uint64_t number = 0;
    std::string_view text{};
  };
  const Field* find_last(int field, bool is_number) const;

  std::vector<Field> fields_;
};

}  // namespace cluster::agentlib
