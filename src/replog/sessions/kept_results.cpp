#include "replog/sessions/kept_results.hpp"

namespace cluster::replog {
namespace {

// A log may have thousands of idle sessions, so each keeps little spare memory.
constexpr std::size_t spare_result_bytes_max = 4096;

template <class Container>
void erase_and_shrink(Container& items, std::size_t count) {
  items.erase(items.begin(), items.begin() + static_cast<std::ptrdiff_t>(count));
  const std::size_t spare_max = spare_result_bytes_max / sizeof(typename Container::value_type);
  if (items.capacity() > 4 * items.size() + spare_max) items.shrink_to_fit();
}

}  // namespace

KeptResult KeptResults::operator[](std::size_t index) const {
  const Place& place = places_[dropped_ + index];
  if (!place.is_kept) return std::nullopt;
  return ByteView(buffer_).substr(place.offset, offset_of(dropped_ + index + 1) - place.offset);
}

void KeptResults::push_back(KeptResult result) {
  places_.push_back({buffer_.size(), result.has_value()});
  if (result) buffer_ += *result;
}

// The rest moves to the front when it is the smaller part, which takes constant time on average.
void KeptResults::pop_front() {
  dropped_ += 1;
  const std::size_t offset = offset_of(dropped_);
  if (offset + dropped_ * sizeof(Place) < buffer_.size() - offset + size() * sizeof(Place)) return;
  erase_and_shrink(buffer_, offset);
  erase_and_shrink(places_, dropped_);
  for (Place& place : places_) place.offset -= offset;
  dropped_ = 0;
}

std::size_t KeptResults::offset_of(std::size_t place) const {
  return place < places_.size() ? places_[place].offset : buffer_.size();
}

}  // namespace cluster::replog
