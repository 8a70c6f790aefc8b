// Lists the types that messages contain and that have their own functions for Cap'n Proto.
#include <algorithm>
#include <array>
#include <vector>

#include "api/wire/common_codec.hpp"
#include "api/wire/field_codec.hpp"

namespace cluster::wire {
namespace {

using Hash = std::array<std::uint8_t, 32>;

void write_hash(capnp::AnyPointer::Builder out, const void* value) {
  const Hash& hash = *static_cast<const Hash*>(value);
  out.setAs<capnp::Data>({hash.data(), hash.size()});
}
void read_hash(Decoding& decoding, capnp::AnyPointer::Reader in, void* value) {
  const auto data = in.getAs<capnp::Data>();
  Hash& hash = *static_cast<Hash*>(value);
  if (data.size() != hash.size()) {
    return decoding.fail("a hash has " + std::to_string(data.size()) + " bytes");
  }
  std::copy(data.begin(), data.end(), hash.begin());
}

void write_resource_list(capnp::AnyPointer::Builder out, const void* value) {
  write_resources(*static_cast<const Resources*>(value),
                  [&](unsigned n) { return out.initAs<ResourceList>(n); });
}
void read_resource_list(Decoding& decoding, capnp::AnyPointer::Reader in, void* value) {
  *static_cast<Resources*>(value) = read(decoding, in.getAs<ResourceList>());
}

using WideNumbers = std::vector<std::uint64_t>;

void write_wide_numbers(capnp::AnyPointer::Builder out, const void* value) {
  const WideNumbers& numbers = *static_cast<const WideNumbers*>(value);
  if (numbers.empty()) return;
  auto list = out.initAs<capnp::List<std::uint64_t>>(static_cast<unsigned>(numbers.size()));
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, numbers[i]);
}
void read_wide_numbers(Decoding&, capnp::AnyPointer::Reader in, void* value) {
  for (const std::uint64_t number : in.getAs<capnp::List<std::uint64_t>>())
    static_cast<WideNumbers*>(value)->push_back(number);
}

// Uses the functions of common_codec.hpp.
template <class T, class Wire>
CustomForm form_of() {
  constexpr auto write_it = [](typename Wire::Builder out, const T& value) { write(out, value); };
  constexpr auto read_it = [](Decoding& decoding, typename Wire::Reader in) {
    return read(decoding, in);
  };
  return struct_form<T, Wire, write_it, read_it>();
}

}  // namespace

std::span<const CustomForm> common_forms() {
  static const std::array forms{
      CustomForm{.shape = &shape_of<Resources>(),
                 .write_pointer = write_resource_list,
                 .read_pointer = read_resource_list},
      CustomForm{
          .shape = &shape_of<Hash>(), .write_pointer = write_hash, .read_pointer = read_hash},
      CustomForm{.shape = &shape_of<WideNumbers>(),
                 .write_pointer = write_wide_numbers,
                 .read_pointer = read_wide_numbers},
      form_of<Error, schema::spec::Error>(),
      form_of<TaskStatus, schema::spec::TaskStatus>(),
      form_of<JobSpec, schema::spec::JobInfo>(),
      form_of<JobRecord, schema::registry::JobRecord>()};
  return forms;
}

}  // namespace cluster::wire
