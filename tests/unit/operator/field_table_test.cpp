#include "api/lists/common_fields.hpp"
#include "api/lists/json/object_json.hpp"
#include "base/field_json.hpp"
#include "tests/catch.hpp"

namespace cluster::operators::field_table_test {
namespace {

struct Disk {
  double size = 0;
};
struct Machine {
  std::string name{};
  std::string password = "secret";
  std::optional<std::uint32_t> rack{};
  std::vector<Disk> disks{};
  WallTime since{};
};

const FieldTable<Machine>& machine_table() {
  static const FieldTable<Disk> disks("Disk", "A disk.", {{"size", &Disk::size}});
  static const FieldTable<Machine> table{
      {"name", &Machine::name, "NAME"},
      {"rack", &Machine::rack,
       HeadingIfAny("RACK", [](const Machine& row) { return row.rack.has_value(); })},
      {"disks", &Machine::disks, disks, omit_empty},
      {"since", age_of(&Machine::since), "AGE"}};
  return table;
}

}  // namespace

TEST_CASE("a field table gives the JSON, the list and the schema of a record", "[operator][json]") {
  const auto& table = machine_table();
  const Machine plain{.name = "a"};
  const Machine full{.name = "b", .rack = 7, .disks = {{4}}};
  const WallTime now(std::chrono::seconds(5));

  CHECK(table.json(plain) == R"({"name":"a","rack":null,"since":""})");
  CHECK(table.json(full) == R"({"name":"b","rack":7,"disks":[{"size":4.0}],"since":""})");
  CHECK(table.short_json(full) == R"({"name":"b","rack":7,"disks":[{"size":4}],"since":""})");

  const Listing both = table.list(std::vector{plain, full}, now);
  CHECK(table.list(std::vector{plain}, now).table() == "NAME  AGE\na     5s\n");
  CHECK(both.table() == "NAME  RACK  AGE\na     -     5s\nb     7     5s\n");
  CHECK(both.json_row(0) == R"({"name":"a","rack":null,"disks":null,"since":""})");
  CHECK(both.json_row(1) == table.json(full));

  std::string types;
  for (const TableField& field : table.fields())
    types += field.type + (field.in_http == InHttp::always ? " " : "? ");
  CHECK(types == "string integer|null [Disk]? string ");
}

TEST_CASE("a field table includes, excludes and replaces the fields of another",
          "[operator][json]") {
  using Slot = std::optional<Machine>;
  const FieldTable<Slot> table{
      {machine_table(), [](const Slot& slot) { return slot ? &*slot : nullptr; }, {"since"}},
      {"name", [](const Slot& slot) { return slot ? "used" : "free"; }}};

  CHECK(table.json(Machine{.rack = 1}) == R"({"name":"used","rack":1})");
  CHECK(table.json(std::nullopt) == R"({"name":"free"})");
}

TEST_CASE("the details of a service have the restarts and the message of its row",
          "[operator][json]") {
  wire::ServiceRow row{.record = {.name = "web"}, .counts = {{.version = 1, .failed = 2}}};
  row.restarts = 3;

  CHECK(json_of(row)["restarts"].get<int>() == 3);
  CHECK(json_of(row)["message"].get<std::string>() == "2 failed");
}

}  // namespace cluster::operators::field_table_test
