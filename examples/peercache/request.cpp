#include "request.hpp"

namespace {

constexpr std::size_t key_size_max = 8 << 10;
constexpr std::size_t value_size_max = 64 << 20;  // A whole shard is one value.

void read_bytes(std::istream& from, std::string& into, std::size_t size, std::size_t size_max) {
  if (size > size_max) return from.setstate(std::ios::failbit);
  into.resize(size);
  from.read(into.data(), static_cast<std::streamsize>(size));
}

}  // namespace

std::ostream& operator<<(std::ostream& to, const Item& item) {
  to << item.flags << ' ' << item.expires << ' ' << item.version << ' ' << item.key.size() << ' '
     << item.value.size() << '\n';
  return to << item.key << item.value;
}

std::istream& operator>>(std::istream& from, Item& item) {
  std::size_t key_size = 0, value_size = 0;
  from >> item.flags >> item.expires >> item.version >> key_size >> value_size;
  if (!from || from.get() != '\n') return from.setstate(std::ios::failbit), from;
  read_bytes(from, item.key, key_size, key_size_max);
  read_bytes(from, item.value, value_size, value_size_max);
  return from;
}

std::ostream& operator<<(std::ostream& to, const Request& request) {
  return to << static_cast<char>(request.verb) << ' ' << request.shard << ' ' << request.token
            << ' ' << request.item;
}

std::istream& operator>>(std::istream& from, Request& request) {
  char verb = 0;
  from >> verb >> request.shard >> request.token >> request.item;
  request.verb = static_cast<Request::Verb>(verb);
  return from;
}

std::ostream& operator<<(std::ostream& to, const Answer& answer) {
  return to << static_cast<char>(answer.said) << ' ' << answer.item;
}

std::istream& operator>>(std::istream& from, Answer& answer) {
  char said = 0;
  from >> said >> answer.item;
  answer.said = static_cast<Answer::Said>(said);
  return from;
}
