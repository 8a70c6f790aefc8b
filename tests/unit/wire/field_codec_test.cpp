#include <cstddef>
#include <string>

#include "api/wire/admin_messages.hpp"
#include "api/wire/shared_shapes.hpp"
#include "tests/catch.hpp"

using namespace cluster;

namespace {

std::string refusal_of(wire::AdminBody body) {
  auto back = wire::decode_admin_message(encode(wire::AdminMessage{.id = 1, .body = body}).view());
  return back ? "" : back.error().context;
}

struct WithNotes {
  JobId job;
  CLUSTER_FIELDS(job | may_be_empty | added_later | named("parent"))
};

}  // namespace

TEST_CASE("a member can have several notes", "[wire]") {
  const ShapeMember& member = shape_of<WithNotes>().members.at(0);

  CHECK(member.name == "job");
  CHECK(member.note.is_lenient);
  CHECK(member.note.is_added);
  CHECK(member.note.name == "parent");
}

TEST_CASE("a description has the members of a struct in the order of their list", "[wire]") {
  const Shape& shape = shape_of<wire::GetTasks>();

  REQUIRE(shape.kind == Shape::Kind::record);
  REQUIRE(shape.members.size() == 3);
  CHECK(shape.members[0].name == "job");
  CHECK(shape.members[0].note.is_lenient);
  CHECK(shape.members[1].name == "ended");
  CHECK(shape.members[2].name == "limit");
  CHECK(shape.members[2].offset == offsetof(wire::GetTasks, limit));
}

TEST_CASE("values that a field must not have are refused with the field's name", "[wire]") {
  const JobId job("j");

  CHECK_THAT(refusal_of(wire::GetJob{}), Catch::Contains("id of the job"));
  CHECK_THAT(refusal_of(wire::GetJob{.job = JobId("a/b")}), Catch::Contains("id of the job"));
  CHECK_THAT(refusal_of(wire::GetJob{.job = job, .wait = Duration(-1)}),
             Catch::Contains("its wait is negative"));
  CHECK_THAT(refusal_of(wire::CheckAccess{.right = static_cast<Right>(99)}),
             Catch::Contains("its right has the unknown value 99"));
  CHECK_THAT(refusal_of(wire::LogChunk{.times = {{.at = WallTime::max()}}}),
             Catch::Contains("time of day"));
  CHECK(refusal_of(wire::GetTasks{}).empty());  // Here the job may be missing.
}

TEST_CASE("a list of bits is refused where structs are expected", "[wire]") {
  const wire::FileRows files{.rows = {wire::FileRow{}}};
  std::string bytes(encode(wire::AdminMessage{.id = 1, .body = files}).view());
  // The upper half of a pointer to a list begins with the kind of its elements: 7 means structs,
  // and 1 means bits.
  int changed = 0;
  for (std::size_t at = 0; at < bytes.size(); at += 8) {
    if ((bytes[at] & 3) != 1 || (bytes[at + 4] & 7) != 7) continue;
    bytes[at + 4] = static_cast<char>(bytes[at + 4] ^ 6);
    ++changed;
  }
  REQUIRE(changed == 1);

  const auto back = wire::decode_admin_message(bytes);

  REQUIRE_FALSE(back);
  CHECK_THAT(back.error().context, Catch::Contains("list of bits"));
}
