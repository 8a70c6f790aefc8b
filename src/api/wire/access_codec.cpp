// Encodes what several schemas share about permissions, and the spans of launches.
#include "api/wire/common_codec.hpp"

namespace cluster::wire {

Right read_right(Decoding& decoding, std::uint8_t number) {
  if (number < right_count) return static_cast<Right>(number);
  decoding.fail("the right " + std::to_string(number) + " is not known here");
  return {};
}

void write(SpanList::Builder out, const std::vector<TaskSpan>& value) {
  for (unsigned i = 0; i < out.size(); ++i) {
    out[i].setName(to_text(value[i].name));
    out[i].setBegins(to_wire(value[i].begins));
    out[i].setEnds(to_wire(value[i].ends));
  }
}

std::vector<TaskSpan> read(Decoding& decoding, SpanList::Reader in) {
  std::vector<TaskSpan> spans;
  spans.reserve(in.size());
  for (auto span : in) {
    spans.push_back({.name = from_text(span.getName()),
                     .begins = read_wall_time(decoding, span.getBegins()),
                     .ends = read_wall_time(decoding, span.getEnds())});
  }
  return spans;
}

}  // namespace cluster::wire
