#include "replog/protocol/value_group.hpp"

#include <algorithm>
#include <functional>
#include <ranges>
#include <string>
#include <utility>

#include "base/bytes/crc32c.hpp"
#include "base/check.hpp"
#include "replog/protocol/run.hpp"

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
  storage_ =
      std::make_shared<const Storage>(Storage{std::move(views), {.data = std::move(buffer)}});
  first_ = storage_->views.data();
  cost_ = bytes + size_ * value_overhead;
}

ValueGroup::ValueGroup(std::span<const Value> values)
    : ValueGroup(std::vector<ValueView>(values.begin(), values.end()),
                 values.size() == 1 ? values.front().data : Bytes()) {}

std::optional<ValueGroup> ValueGroup::of_run(const Value& run) {
  Storage storage{.views = {}, .whole = run};
  ByteView list = run.data.view();
  std::size_t shared_size = 0;  // Counts the bytes that are the same in the head of each proposal.
  std::uint64_t number = 0;
  if (run.kind == Kind::proposal) {
    const auto entry = decode_session_entry(list);
    if (!entry || entry->verb != SessionVerb::run) return std::nullopt;
    if (entry->sequence > session_number_max - run_items_max) return std::nullopt;
    list = entry->command;
    storage.head = *entry;
    storage.head->verb = SessionVerb::command;
    storage.head->command = {};
    number = entry->sequence - entry->awaited;
    shared_size = size_of_session_head(*entry) - size_of_number(number);
  } else if (run.kind != Kind::data) {
    return std::nullopt;
  }
  ValueGroup group;
  const auto add = [&](ByteView item) {
    ValueView& view = storage.views.emplace_back();
    view.kind = run.kind;
    view.term = run.term;
    view.data = item;
    if (shared_size != 0) {
      view.head_size = static_cast<std::uint8_t>(shared_size + size_of_number(number++) +
                                                 size_of_number(item.size()));
    }
    group.cost_ += view.cost();
  };
  const auto reserve = [&](std::size_t count) { storage.views.reserve(count); };
  if (run.is_payload_omitted || !read_run_list(list, reserve, add)) return std::nullopt;
  group.storage_ = std::make_shared<const Storage>(std::move(storage));
  group.first_ = group.storage_->views.data();
  group.size_ = group.storage_->views.size();
  group.is_run_ = true;
  return group;
}

ValueGroup ValueGroup::combine(std::vector<ValueView> views) {
  const auto is_alike = [&](const ValueView& view) {
    return view.kind == Kind::data && !view.is_payload_omitted && view.term == views.front().term;
  };
  const auto items = std::views::transform(views, &ValueView::data);
  const std::size_t size = size_of_run_list(items);
  if (views.size() < 2 || views.size() > run_items_max || size > run_bytes_max ||
      !std::ranges::all_of(views, is_alike)) {
    return {std::move(views), Bytes()};
  }
  ByteWriter out;
  out.reserve(size);
  write_run_list(items, out);
  return of_run({Kind::data, Bytes(out.take()), views.front().term}).value();
}

Value ValueGroup::operator[](std::size_t index) const {
  CLUSTER_CHECK(index < size_, "a value lies inside its group", index, size_);
  const ValueView& view = first_[index];
  if (view.head_size == 0) return {view.kind, share(view.data), view.term, view.is_payload_omitted};
  SessionEntry entry = session_head().value();
  entry.sequence += index;
  entry.command = view.data;
  ByteWriter out;
  out.reserve(view.size());
  write_session_entry(entry, out);
  return {view.kind, Bytes(out.take()), view.term};
}

Bytes ValueGroup::share(ByteView part) const {
  if (part.empty()) return {};
  const Bytes& buffer = storage_->whole.data;
  return buffer.slice(static_cast<std::size_t>(part.data() - buffer.data()), part.size());
}

std::optional<SessionEntry> ValueGroup::session_head() const {
  std::optional<SessionEntry> head = storage_ ? storage_->head : std::nullopt;
  if (head) head->sequence += static_cast<std::uint64_t>(first_ - storage_->views.data());
  return head;
}

void ValueGroup::set_checksum() {
  constexpr std::size_t single_size_min = 4096;
  const ValueView value = sole();
  const bool is_large = size_ == 1 && value.head_size == 0 && value.size() >= single_size_min;
  if (is_run_ || (is_large && is_data(value.kind))) checksum_ = crc32c(value.data);
}

ValueGroup ValueGroup::plain() const {
  ValueGroup same = *this;
  same.is_run_ = false;
  same.checksum_.reset();
  if (!session_head()) return same;
  std::vector<Value> values;
  values.reserve(size_);
  for (std::size_t i = 0; i < size_; ++i) values.push_back((*this)[i]);
  return ValueGroup(values);
}

ValueGroup ValueGroup::slice(std::size_t offset, std::size_t size) const {
  CLUSTER_CHECK(offset <= size_ && size <= size_ - offset, "a slice lies inside its group", offset,
                size, size_);
  if (size == size_) return *this;
  auto cost_of = [](std::span<const ValueView> some) {
    std::size_t sum = 0;
    for (const ValueView& view : some) sum += view.cost();
    return sum;
  };
  ValueGroup part = *this;
  part.first_ += offset;
  part.size_ = size;
  part.is_run_ = false;
  part.checksum_.reset();
  // Sums the smaller side, so that taking a group apart value by value takes linear time.
  part.cost_ = size * 2 < size_ ? cost_of(part.views())
                                : cost_ - cost_of(views().first(offset)) -
                                      cost_of(views().subspan(offset + size));
  return part;
}

ValueGroup ValueGroup::bare() const {
  std::vector<ValueView> kept(views().begin(), views().end());
  for (ValueView& view : kept) {
    if (is_data(view.kind)) view = ValueView(Value{view.kind, {}, view.term}.bare());
  }
  return ValueGroup(std::move(kept), Bytes());
}

bool operator==(const ValueGroup& a, const ValueGroup& b) {
  return a.size() == b.size() && std::ranges::all_of(std::views::iota(std::size_t{0}, a.size()),
                                                     [&](std::size_t i) { return a[i] == b[i]; });
}

}  // namespace cluster::replog
