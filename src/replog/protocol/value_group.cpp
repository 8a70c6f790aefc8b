#include "replog/protocol/value_group.hpp"

#include <functional>
#include <string>
#include <utility>

#include "base/check.hpp"

namespace cluster::replog {
namespace {

bool is_part_of(ByteView part, ByteView whole) {
  const std::less_equal<> is_ordered;
  return part.empty() || (is_ordered(whole.data(), part.data()) &&
                          is_ordered(part.data() + part.size(), whole.data() + whole.size()));
}

// Copies the data of the views into one buffer, and points them to it.
Bytes copy_together(std::vector<ValueView>& views, std::size_t bytes) {
  std::string text;
  text.reserve(bytes);
  for (const ValueView& view : views) text.append(view.data);
  Bytes buffer(std::move(text));
  const char* at = buffer.data();
  for (ValueView& view : views) {
    view.data = ByteView(at, view.data.size());
    at += view.data.size();
  }
  return buffer;
}

}  // namespace

ValueGroup::ValueGroup(std::vector<ValueView> views, const Bytes& source) : size_(views.size()) {
  std::size_t bytes = 0;
  bool is_in_source = true;
  for (const ValueView& view : views) {
    bytes += view.data.size();
    is_in_source = is_in_source && is_part_of(view.data, source.view());
  }
  Bytes buffer = is_in_source && bytes * 2 >= source.size() ? source : copy_together(views, bytes);
  storage_ = std::make_shared<const Storage>(Storage{std::move(views), std::move(buffer)});
  first_ = storage_->views.data();
  cost_ = bytes + size_ * value_overhead;
}

ValueGroup::ValueGroup(std::span<const Value> values)
    : ValueGroup(std::vector<ValueView>(values.begin(), values.end()),
                 values.size() == 1 ? values.front().data : Bytes()) {}

Value ValueGroup::operator[](std::size_t index) const {
  CLUSTER_CHECK(index < size_, "a value lies inside its group", index, size_);
  const ValueView& view = first_[index];
  Value value{view.kind, {}, view.term, view.is_payload_omitted};
  if (view.data.empty()) return value;
  const auto offset = static_cast<std::size_t>(view.data.data() - storage_->buffer.data());
  value.data = storage_->buffer.slice(offset, view.data.size());
  return value;
}

ValueGroup ValueGroup::slice(std::size_t offset, std::size_t size) const {
  CLUSTER_CHECK(offset <= size_ && size <= size_ - offset, "a slice lies inside its group", offset,
                size, size_);
  auto cost_of = [](std::span<const ValueView> some) {
    std::size_t sum = 0;
    for (const ValueView& view : some) sum += view.cost();
    return sum;
  };
  ValueGroup part = *this;
  part.first_ += offset;
  part.size_ = size;
  // Sums the smaller side, so that taking a group apart value by value takes linear time.
  part.cost_ = size * 2 < size_ ? cost_of(part.views())
                                : cost_ - cost_of(views().first(offset)) -
                                      cost_of(views().subspan(offset + size));
  return part;
}

ValueGroup ValueGroup::bare() const {
  std::vector<ValueView> kept;
  kept.reserve(size_);
  for (std::size_t i = 0; i < size_; ++i) kept.emplace_back((*this)[i].bare());
  return ValueGroup(std::move(kept), Bytes());
}

}  // namespace cluster::replog
