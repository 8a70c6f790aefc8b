#include "adapters/v1client/record_decoder.hpp"

#include <algorithm>
#include <utility>

#include "base/text/parse.hpp"

namespace cluster::v1client {

namespace {

constexpr std::uint64_t record_size_max = std::uint64_t{1} << 30;

Error malformed(std::string what) {
  return Error{Errc::protocol, "the server's response is not valid HTTP: " + std::move(what)};
}

}  // namespace

Result<void> RecordDecoder::push(std::string_view data, std::vector<std::string>& records) {
  while (!data.empty()) {
    if (left_ == 0) {
      const std::size_t end = data.find('\n');
      size_text_ += data.substr(0, end);
      if (size_text_.size() > 20) return malformed("the size of a record is not a number");
      if (end == std::string_view::npos) return {};
      data.remove_prefix(end + 1);
      const auto size = to_number<std::uint64_t>(size_text_);
      if (!size) return malformed("the size of a record is not a number");
      left_ = *size;
      if (left_ > record_size_max) return malformed("a record is larger than 1 GiB");
      size_text_.clear();
      if (left_ == 0) records.emplace_back();
      continue;
    }
    const auto size = static_cast<std::size_t>(std::min<std::uint64_t>(left_, data.size()));
    record_ += data.substr(0, size);
    data.remove_prefix(size);
    left_ -= size;
    if (left_ == 0) records.push_back(std::exchange(record_, {}));
  }
  return {};
}

}  // namespace cluster::v1client
