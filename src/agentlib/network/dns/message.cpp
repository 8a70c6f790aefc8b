#include "agentlib/network/dns/message.hpp"

#include <algorithm>
#include <map>

#include "base/check.hpp"

namespace cluster::dns {
namespace {

constexpr std::size_t header_size = 12;
constexpr std::size_t label_size_max = 63;
constexpr std::size_t name_size_max = 255;
constexpr std::size_t opt_size = 11;
constexpr std::uint16_t class_internet = 1;
constexpr std::uint16_t class_any = 255;
constexpr std::uint16_t is_response = 0x8000;
constexpr std::uint16_t is_authoritative = 0x0400;
constexpr std::uint16_t is_truncated = 0x0200;
constexpr std::uint16_t wants_recursion = 0x0100;
constexpr std::uint16_t offers_recursion = 0x0080;
constexpr std::uint16_t pointer_mark = 0xc000;
constexpr std::uint32_t wants_signatures = 0x8000;  // In the TTL of an OPT record.

char lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

// Reads big-endian numbers. After the first error, all reads return 0 and `is_sound` is false.
class Reader {
 public:
  Reader(ByteView bytes, std::size_t at) : bytes_(bytes), at_(at) {}

  std::uint8_t byte() {
    if (at_ >= bytes_.size()) return fail();
    return static_cast<std::uint8_t>(bytes_[at_++]);
  }
  std::uint16_t word() {
    const std::uint16_t high = byte();
    return static_cast<std::uint16_t>(high << 8 | byte());
  }
  std::uint32_t long_word() {
    const std::uint32_t high = word();
    return high << 16 | word();
  }
  void skip(std::size_t size) {
    if (size > bytes_.size() - at_) {
      fail();
    } else {
      at_ += size;
    }
  }
  // Reads a name without pointers, which the first name of a message cannot have.
  std::string name() {
    std::string text;
    const std::size_t begin = at_;
    while (const std::size_t size = byte()) {
      if (size > label_size_max || size > bytes_.size() - at_ ||
          at_ + size - begin >= name_size_max) {
        fail();
        return {};
      }
      if (!text.empty()) text += '.';
      for (char c : bytes_.substr(at_, size)) text += lower(c);
      at_ += size;
    }
    return text;
  }
  void skip_name() {
    while (const std::uint8_t size = byte()) {
      if (size >= pointer_mark >> 8) return static_cast<void>(byte());
      if (size > label_size_max) return static_cast<void>(fail());
      skip(size);
    }
  }

  std::size_t at() const { return at_; }
  bool is_sound() const { return is_sound_; }

 private:
  std::uint8_t fail() {
    is_sound_ = false;
    at_ = bytes_.size();
    return 0;
  }

  const ByteView bytes_;
  std::size_t at_;
  bool is_sound_ = true;
};

// Finds the OPT record among the records after the question.
ResponseCode read_extension(Reader& in, std::uint32_t records, Query& query) {
  for (; records > 0 && in.is_sound(); --records) {
    const std::size_t begin = in.at();
    in.skip_name();
    const bool is_root = in.at() == begin + 1;
    const std::uint16_t type = in.word();
    const std::uint16_t size_max = in.word();
    const std::uint32_t flags = in.long_word();
    in.skip(in.word());
    if (type != static_cast<std::uint16_t>(RecordType::opt)) continue;
    if (!is_root || query.extension) return ResponseCode::format_error;
    query.extension = {.size_max = size_max, .wants_signatures = (flags & wants_signatures) != 0};
    if ((flags >> 16 & 0xff) != 0) return ResponseCode::bad_version;
  }
  return in.is_sound() ? ResponseCode::no_error : ResponseCode::format_error;
}

class Writer {
 public:
  explicit Writer(const Query& query) {
    out_.resize(header_size);
    out_ += query.question;
    if (query.question.empty()) return;
    // Later names can point to the question's, and to each of its ends.
    std::string_view rest = query.name;
    std::size_t at = header_size;
    while (!rest.empty()) {
      known_.emplace(rest, static_cast<std::uint16_t>(at));
      const std::size_t size = static_cast<std::uint8_t>(out_[at]);
      at += size + 1;
      rest.remove_prefix(std::min(size + 1, rest.size()));
    }
  }

  // Returns false if the message would be longer than this, and leaves it as it was.
  bool add(const Record& record, std::size_t size_max) {
    const std::size_t before = out_.size();
    name(record.name);
    std::visit([&](const auto& data) { add(data, record.ttl); }, record.data);
    if (out_.size() <= size_max) return true;
    out_.resize(before);
    std::erase_if(known_, [&](const auto& one) { return one.second >= before; });
    return false;
  }
  void add_extension(const Query::Extension& extension, ResponseCode code) {
    out_ += '\0';
    word(static_cast<std::uint16_t>(RecordType::opt));
    word(static_cast<std::uint16_t>(datagram_size_max));
    const auto high = static_cast<std::uint32_t>(code) >> 4;
    long_word(high << 24 | (extension.wants_signatures ? wants_signatures : 0));
    word(0);
  }

  void set_word(std::size_t at, std::uint16_t value) {
    out_[at] = static_cast<char>(value >> 8);
    out_[at + 1] = static_cast<char>(value & 0xff);
  }
  std::string take() { return std::move(out_); }

 private:
  void word(std::uint16_t value) {
    out_ += static_cast<char>(value >> 8);
    out_ += static_cast<char>(value & 0xff);
  }
  void long_word(std::uint32_t value) {
    word(static_cast<std::uint16_t>(value >> 16));
    word(static_cast<std::uint16_t>(value & 0xffff));
  }
  void name(std::string_view rest, bool may_point = true) {
    while (!rest.empty()) {
      const auto known = known_.find(rest);
      if (may_point && known != known_.end()) return word(pointer_mark | known->second);
      if (may_point && out_.size() < pointer_mark >> 2) {
        known_.emplace(rest, static_cast<std::uint16_t>(out_.size()));
      }
      const std::string_view label = rest.substr(0, rest.find('.'));
      CLUSTER_CHECK(!label.empty() && label.size() <= label_size_max, "a label has 1 to 63 bytes");
      out_ += static_cast<char>(label.size());
      out_ += label;
      rest.remove_prefix(std::min(label.size() + 1, rest.size()));
    }
    out_ += '\0';
  }

  // Writes what follows a record's name. `write` writes its data.
  template <class Write>
  void body(RecordType type, std::uint32_t ttl, Write write) {
    word(static_cast<std::uint16_t>(type));
    word(class_internet);
    long_word(ttl);
    const std::size_t size_at = out_.size();
    word(0);
    write();
    set_word(size_at, static_cast<std::uint16_t>(out_.size() - size_at - 2));
  }
  void add(const Ipv4& address, std::uint32_t ttl) {
    body(RecordType::a, ttl, [&] { out_.append(address.begin(), address.end()); });
  }
  void add(const Ipv6& address, std::uint32_t ttl) {
    body(RecordType::aaaa, ttl, [&] { out_.append(address.begin(), address.end()); });
  }
  void add(const ServicePlace& place, std::uint32_t ttl) {
    body(RecordType::srv, ttl, [&] {
      word(place.priority);
      word(place.weight);
      word(place.port);
      name(place.target, false);  // RFC 2782 forbids a pointer here.
    });
  }
  void add(const ZoneStart& start, std::uint32_t ttl) {
    body(RecordType::soa, ttl, [&] {
      name(start.server);
      name(start.mailbox);
      long_word(start.serial);
      for (int i = 0; i < 4; ++i) long_word(start.interval);
    });
  }

  std::string out_;
  std::map<std::string, std::uint16_t, std::less<>> known_;  // The places of names.
};

}  // namespace

std::optional<Query> parse_query(ByteView message) {
  if (message.size() < header_size) return std::nullopt;
  Reader in(message, 0);
  Query query{.id = in.word()};
  const std::uint16_t flags = in.word();
  if ((flags & is_response) != 0) return std::nullopt;
  query.opcode = flags >> 11 & 0xf;
  query.wants_recursion = (flags & wants_recursion) != 0;
  const std::uint16_t questions = in.word();
  std::uint32_t records = in.word();
  records += in.word();
  records += in.word();
  const auto refuse = [&](ResponseCode why) {
    query.problem = why;
    return query;
  };
  if (query.opcode != 0) return refuse(ResponseCode::not_implemented);
  if (questions != 1) return refuse(ResponseCode::format_error);
  query.name = in.name();
  query.type = in.word();
  const std::uint16_t its_class = in.word();
  if (!in.is_sound()) {
    query.name.clear();
    return refuse(ResponseCode::format_error);
  }
  query.question = std::string(message.substr(header_size, in.at() - header_size));
  query.problem = read_extension(in, records, query);
  if (query.problem == ResponseCode::no_error && its_class != class_internet &&
      its_class != class_any) {
    return refuse(ResponseCode::refused);
  }
  return query;
}

std::string encode(const Query& query, const DnsResponse& response, std::size_t size_max) {
  CLUSTER_CHECK(size_max >= datagram_size_min, "the header and any question fit");
  if (query.extension) size_max -= opt_size;
  Writer out(query);
  bool is_complete = true;
  const auto add_all = [&](const std::vector<Record>& records) {
    std::uint16_t count = 0;
    for (const Record& record : records) {
      if (!out.add(record, size_max)) break;
      ++count;
    }
    return count;
  };
  const std::uint16_t answers = add_all(response.answers);
  is_complete = answers == response.answers.size();
  const std::uint16_t authority = is_complete ? add_all(response.authority) : std::uint16_t{0};
  std::uint16_t additional = is_complete ? add_all(response.additional) : std::uint16_t{0};
  if (query.extension) {
    out.add_extension(*query.extension, response.code);
    ++additional;
  }
  const bool knows_it = response.code != ResponseCode::refused;
  out.set_word(0, query.id);
  out.set_word(2, static_cast<std::uint16_t>(is_response | query.opcode << 11 |
                                             (knows_it ? is_authoritative : 0) |
                                             (is_complete ? 0 : is_truncated) |
                                             (response.offers_recursion ? offers_recursion : 0) |
                                             (query.wants_recursion ? wants_recursion : 0) |
                                             (static_cast<int>(response.code) & 0xf)));
  out.set_word(4, query.question.empty() ? 0 : 1);
  out.set_word(6, answers);
  out.set_word(8, authority);
  out.set_word(10, additional);
  return out.take();
}

std::size_t datagram_size_of(const Query& query) {
  if (!query.extension) return datagram_size_min;
  return std::clamp<std::size_t>(query.extension->size_max, datagram_size_min, datagram_size_max);
}

}  // namespace cluster::dns
