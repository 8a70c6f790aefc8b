#include "client/backups/store/catalog.hpp"

#include "client/backups/store/manifest.hpp"
#include "tests/catch.hpp"

namespace cluster::backups {
namespace {

using Names = std::vector<std::string>;

std::string in(int year) { return std::to_string(year) + "0101T000000Z"; }
std::string dump(int instance, int year) {
  return "db." + std::to_string(instance) + "-" + in(year) + ".dump";
}
bool any_time(const std::string&) { return true; }

Catalog catalog_of(const Names& names, Names parts = {"db.0"}) {
  FileSizes files;
  for (const std::string& name : names) files[name] = 1;
  return {files, std::move(parts), "dump"};
}

TEST_CASE("a restore takes the latest complete backup and names those that it skips", "[backups]") {
  const Catalog catalog =
      catalog_of({dump(0, 2020), dump(1, 2020), dump(0, 2021), dump(0, 2099), dump(1, 2099)},
                 {"db.0", "db.1"});

  const Choice choice = catalog.choose("", in(2026)).value();

  CHECK(choice.time == in(2020));
  REQUIRE(choice.skipped.size() == 2);
  CHECK_THAT(choice.skipped[0], Catch::Contains(in(2021) + ", which lacks db.1"));
  CHECK_THAT(choice.skipped[1], Catch::Contains("future"));
  CHECK(catalog.choose(in(2099), in(2026)).value().time == in(2099));
  CHECK(catalog.choose("", in(1970)).value().time == in(2099));
  CHECK_FALSE(catalog.choose(in(2021), in(2026)));
}

TEST_CASE("the new backup never expires, and later ones do not count", "[backups]") {
  const Catalog catalog =
      catalog_of({dump(0, 2020), dump(0, 2020) + ".manifest", dump(0, 2026), dump(0, 2099),
                  dump(1, 2019), "db.0-notes.dump", dump(0, 2018) + ".gz"});

  CHECK(catalog.expired(in(2026), 1, any_time) ==
        Names{dump(0, 2020), dump(0, 2020) + ".manifest"});
  CHECK(catalog.expired(in(2026), 2, any_time).empty());
}

TEST_CASE("a damaged backup does not push out a good one", "[backups]") {
  const Catalog catalog = catalog_of({dump(0, 2020), dump(0, 2021), dump(0, 2022), dump(0, 2026)});
  const auto is_usable = [](const std::string& time) { return time != in(2022); };

  CHECK(catalog.expired(in(2026), 2, is_usable) == Names{dump(0, 2020)});
}

TEST_CASE("only earlier unfinished files of the same parts are leftovers", "[backups]") {
  const Catalog catalog = catalog_of({dump(0, 2020) + ".writing", dump(0, 2020) + ".manifest",
                                      dump(0, 2021), dump(0, 2021) + ".manifest",
                                      dump(1, 2020) + ".writing", dump(0, 2027) + ".writing"});

  CHECK(catalog.leftovers(in(2026)) ==
        Names{dump(0, 2020) + ".manifest", dump(0, 2020) + ".writing"});
}

TEST_CASE("a manifest needs a known format, a size and a checksum", "[backups]") {
  const std::string sum = R"("sha256":")" + std::string(64, 'a') + "\"}";

  CHECK(parse_manifest(R"({"format":1,"size":5000000000,"later":1,)" + sum).value().size ==
        5'000'000'000);
  CHECK(parse_manifest(R"({"format":2,"size":5,)" + sum).error().code == Errc::unsupported);
  for (const char* text : {"", "{}", "[]", R"({"format":1,"size":5})", R"({"format":1,"si)"}) {
    CHECK(parse_manifest(text).error().code == Errc::corrupt);
  }
}

}  // namespace
}  // namespace cluster::backups
