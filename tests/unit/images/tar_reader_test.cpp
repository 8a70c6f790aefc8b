// Tests what we add to libarchive, or rely on: holes, names as bytes, and the ends of archives.
#include <sys/stat.h>

#include <clocale>

#include "agentlib/files/unpack.hpp"
#include "tests/unit/images/archives.hpp"

using namespace image_test;

namespace {

TarReader::Read pieces_of(const std::string& bytes, std::size_t piece = 700) {
  return [bytes, piece, at = std::size_t{0}](char* to, std::size_t size) mutable {
    const std::size_t count = bytes.copy(to, std::min(size, piece), at);
    at += count;
    return Result<std::size_t>(count);
  };
}

// Returns "NAME=CONTENTS;" or "NAME=LINK;" for each entry, or only the error.
std::string tar_listing(const TarReader::Read& read, TarEnd end = TarEnd::padded) {
  TarReader reader(read, end);
  for (std::string text;; text += ';') {
    const auto entry = reader.next();
    if (!entry) return entry.error().context;
    if (!*entry) return text;
    text += (*entry)->path + "=" + (*entry)->link;
    for (char part[100];;) {
      const auto count = reader.read(part, sizeof part);
      if (!count) return count.error().context;
      if (*count == 0) break;
      text.append(part, *count);
    }
  }
}

// The length of each record must have two digits.
TarFile pax_header(const std::vector<std::string>& records) {
  TarFile header{.path = "pax", .type = 'x'};
  for (const std::string& record : records)
    header.contents += std::to_string(record.size() + 4) + " " + record + "\n";
  return header;
}

}  // namespace

TEST_CASE("sparse files keep their contents and their holes", "[images][tar]") {
  const std::string format = GENERATE("gnu", "pax --sparse-version=0.0", "pax --sparse-version=0.1",
                                      "pax --sparse-version=1.0");
  TestDirectory from;
  TestDirectory to;
  const std::string file = from.path() + "/file";
  (std::ofstream(file).seekp(1 << 20) << "first").seekp(2 << 20) << "second";
  std::filesystem::resize_file(file, 3 << 20);
  REQUIRE(std::system(
              ("cd " + from.path() + " && tar -Scf all --format=" + format + " file").c_str()) ==
          0);
  const std::string archive = contents_of(from.path() + "/all");

  TarReader reader(pieces_of(archive));
  REQUIRE(unpack(reader, to.path(), {.bytes_max = 4 << 20}));

  const std::string contents = contents_of(file);
  CHECK(digest_of(contents_of(to.path() + "/file")) == digest_of(contents));
  CHECK(digest_of(tar_listing(pieces_of(archive))) == digest_of("file=" + contents + ";"));
  struct stat info {};
  REQUIRE(::stat((to.path() + "/file").c_str(), &info) == 0);
  CHECK(static_cast<std::size_t>(info.st_blocks) * 512 < archive.size() + (1 << 19));
}

TEST_CASE("invalid and huge extended headers are refused", "[images][tar]") {
  const auto listing = [](const TarFile& header, const std::string& contents = "abcd") {
    return tar_listing(pieces_of(tar_of({header, {.path = "f", .contents = contents}})));
  };
  for (const char* map : {"GNU.sparse.map=5,2,0,2", "GNU.sparse.map=8,4"})
    CHECK_THAT(listing(pax_header({"GNU.sparse.size=10", map})), Catch::Contains("no valid tar"));
  CHECK_THAT(listing({.path = "pax", .contents = "99 path=a\n", .type = 'x'}),
             Catch::Contains("no valid tar"));
  std::string map = "9000000\n";
  while (map.size() < 5 << 20) map += "00000000000000000000000000000001\n";
  CHECK_THAT(listing(pax_header({"GNU.sparse.major=1", "GNU.sparse.minor=0"}), map),
             Catch::Contains("no valid tar") && !Catch::Contains("cut off"));
}

TEST_CASE("names in archives keep their bytes in every locale", "[images][tar]") {
  const char* const locale_name = GENERATE("C", "C.UTF-8");
  // These are composed and decomposed UTF-8, the Kelvin sign, and Latin-1.
  const std::string name = GENERATE("caf\xc3\xa9", "cafe\xcc\x81", "\xe2\x84\xaa", "caf\xe9");
  const std::string archive = tar_of({pax_header({"path=" + name, "linkpath=" + name}),
                                      {.path = "short", .type = '2', .link = "short"},
                                      {.path = name, .type = '1', .link = name}});
  const locale_t locale = ::newlocale(LC_ALL_MASK, locale_name, nullptr);
  REQUIRE(locale != nullptr);

  const locale_t previous = ::uselocale(locale);
  const std::string listing = tar_listing(pieces_of(archive));
  CHECK(::uselocale(previous) == locale);
  ::freelocale(locale);

  const std::string entry = name + "=" + name + ";";
  CHECK(listing == entry + entry);
}

TEST_CASE("a link may have its target only in an extended header", "[images][tar]") {
  const char type = GENERATE('1', '2');
  for (const TarFile& header : {pax_header({"linkpath=target"}), TarFile{"long", "target", 'K'}}) {
    TarReader reader(pieces_of(tar_of({header, {.path = "l", .type = type}})));
    const TarEntry entry = reader.next().value().value();
    CHECK(entry.link == "target");
    CHECK(entry.kind == (type == '1' ? TarKind::hard_link : TarKind::symbolic_link));
  }
}

TEST_CASE("the size in the header of a hard link hides no entry", "[images][tar]") {
  const std::string archive = tar_entry(pax_header({"path=link"})) +
                              tar_entry({.path = "l", .type = '1', .link = "a"}, 1000) +
                              tar_of({{.path = "b", .contents = "2"}});
  for (const std::size_t piece : {1U, 512U, 700U, 10'000U})
    CHECK(tar_listing(pieces_of(archive, piece)) == "link=a;b=2;");
}

TEST_CASE("an archive may lack only its last padding, and only on request", "[images][tar]") {
  const std::string archive = tar_entry({.path = "f", .contents = "abc"});
  const auto cut_at = [&](std::size_t size, TarEnd end) {
    return tar_listing(pieces_of(archive.substr(0, size)), end);
  };
  CHECK(cut_at(0, TarEnd::padded).empty());
  CHECK(cut_at(1024, TarEnd::padded) == "f=abc;");
  CHECK(cut_at(515, TarEnd::maybe_unpadded) == "f=abc;");
  CHECK_THAT(cut_at(515, TarEnd::padded), Catch::Contains("cut off"));
  for (const std::size_t size : {300U, 512U, 514U})
    CHECK_THAT(cut_at(size, TarEnd::maybe_unpadded), Catch::Contains("cut off"));
}

TEST_CASE("the error of an archive's source is passed on", "[images][tar]") {
  const std::size_t good = GENERATE(0U, 300U, 513U, 515U, 1024U);
  const auto read = pieces_of(tar_of({{.path = "f", .contents = "abc"}}).substr(0, good));
  const auto failing = [&](char* to, std::size_t size) -> Result<std::size_t> {
    if (const std::size_t count = *read(to, size); count > 0) return count;
    return Error{Errc::cancelled, "stopped"};
  };
  CHECK(tar_listing(failing, TarEnd::maybe_unpadded) == "stopped");
}
