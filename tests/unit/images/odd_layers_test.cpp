// Layers that no specification asks for, but that build tools write and that Docker, containerd or
// umoci accept. Each has a directory of its own in one image of two layers.
#include <sys/stat.h>

#include "agentlib/container/ids.hpp"
#include "agentlib/files/copy_layers.hpp"
#include "agentlib/files/unpack.hpp"
#include "agentlib/images/image/directory_layer.hpp"
#include "tests/unit/images/launcher_world.hpp"

using namespace image_test;

namespace {

namespace fs = std::filesystem;

struct OddLayer {
  std::string name;  // What is odd. Its directory is the first word.
  std::vector<TarFile> lower{};
  std::vector<TarFile> upper{};
  std::string files{};  // What the image has then: see `files_in`.
};

const std::vector<OddLayer>& odd_layers() {
  static const std::vector<OddLayer> all = {
      {.name = "a directory with files, and then a file of the same name",
       .upper = {{.path = "a/d/", .type = '5', .mode = 0755},
                 {.path = "a/d/e/", .type = '5', .mode = 0755},
                 {.path = "a/d/e/x", .contents = "1"},
                 {.path = "a/d", .contents = "file"}},
       .files = "a/d=file"},
      {.name = "b deletes a directory, and then has a file below it",
       .lower = {{.path = "b/d/old", .contents = "1"}},
       .upper = {{.path = "b/.wh.d"}, {.path = "b/d/new", .contents = "2"}},
       .files = "b/d/new=2"},
      {.name = "c deletes a directory after a file below it",
       .lower = {{.path = "c/d/old", .contents = "1"}},
       .upper = {{.path = "c/d/new", .contents = "2"}, {.path = "c/.wh.d"}},
       .files = "c/d/new=2"},
      {.name = "d has names with '..' that stay inside, and absolute ones",
       .upper = {{.path = "d/x/../one", .contents = "1"},
                 {.path = "./d//./two", .contents = "2"},
                 {.path = "/../d/three", .contents = "3"}},
       .files = "d/one=1 d/three=3 d/two=2"},
      {.name = "e empties a directory after it has filled it",
       .lower = {{.path = "e/d/old", .contents = "1"}, {.path = "e/d/s/old", .contents = "1"}},
       .upper = {{.path = "e/d/s/new", .contents = "2"}, {.path = "e/d/.wh..wh..opq"}},
       .files = "e/d/s/new=2"},
      {.name = "f has a file, and then another one below it",
       .upper = {{.path = "f/d", .contents = "1"}, {.path = "f/d/x", .contents = "2"}},
       .files = "f/d/x=2"},
      {.name = "g has a file behind a link to a directory that does not exist yet",
       .upper = {{.path = "g/l", .type = '2', .link = "data/log"},
                 {.path = "g/l/x", .contents = "1"},
                 {.path = "g/absolute", .type = '2', .link = "/g/other"},
                 {.path = "g/absolute/x", .contents = "2"}},
       .files = "g/absolute->/g/other g/data/log/x=1 g/l->data/log g/other/x=2"},
      {.name = "h has the same names twice",
       .upper = {{.path = "h/d", .type = '5', .mode = 0755},
                 {.path = "h/d/x", .contents = "1"},
                 {.path = "h/d", .type = '5', .mode = 0755},
                 {.path = "h/d/x", .contents = "2"}},
       .files = "h/d/x=2"},
      {.name = "i has a hard link to an absolute name",
       .upper = {{.path = "i/x", .contents = "1"},
                 {.path = "i/y", .type = '1', .link = "/i/z/../x"}},
       .files = "i/x=1 i/y=1"},
      {.name = "j deletes a file as overlayfs does",
       .lower = {{.path = "j/x", .contents = "1"}, {.path = "j/y", .contents = "1"}},
       .upper = {{.path = "j/x", .type = '3'}},
       .files = "j/y=1"},
      {.name = "k has a hard link to the notes of aufs",
       .upper = {{.path = ".wh..wh.aufs"},
                 {.path = ".wh..wh.plnk/", .type = '5', .mode = 0700},
                 {.path = ".wh..wh.plnk/7.1", .contents = "1"},
                 {.path = "k/x", .type = '1', .link = ".wh..wh.plnk/7.1"}},
       .files = "k/x=1"},
      {.name = "l has a file where a lower layer has a link to a directory",
       .lower = {{.path = "l/d", .type = '2', .link = "/etc"}},
       .upper = {{.path = "l/d/x", .contents = "1"}},
       .files = "l/d/x=1"},
      {.name = "m has a link where a lower layer has a directory",
       .lower = {{.path = "m/d/x", .contents = "1"}},
       .upper = {{.path = "m/d", .type = '2', .link = "other"}},
       .files = "m/d->other"},
      {.name = "n deletes what does not exist",
       .upper = {{.path = "n/.wh.nothing"}, {.path = "n/x", .contents = "1"}},
       .files = "n/x=1"},
      {.name = "o has the root itself, also as a link",
       .upper = {{.path = "/", .type = '5', .mode = 0755},
                 {.path = "/", .type = '1', .link = "."},
                 {.path = "o/x", .contents = "1"}},
       .files = "o/x=1"}};
  return all;
}

std::string archive_of(const std::vector<TarFile> OddLayer::*part) {
  std::vector<TarFile> files;
  for (const OddLayer& layer : odd_layers()) {
    files.insert(files.end(), (layer.*part).begin(), (layer.*part).end());
  }
  return tar_of(files);
}

// Lists files as "path=contents" and links as "path->target", in the order of their names.
std::string files_in(const std::string& root, const std::string& directory) {
  std::set<std::string> files;
  std::error_code error;
  for (fs::recursive_directory_iterator at(root + "/" + directory, error), last; at != last; ++at) {
    const std::string path = at->path().string().substr(root.size() + 1);
    if (at->is_symlink()) {
      files.insert(path + "->" + fs::read_symlink(at->path()).string());
    } else if (!at->is_directory()) {
      files.insert(path + "=" + contents_of(at->path()));
    }
  }
  std::string text;
  for (const std::string& file : files) text += (text.empty() ? "" : " ") + file;
  return text;
}

Result<Unpacked> unpack_layer(const std::string& archive, const std::string& to) {
  fs::create_directories(to);
  std::size_t at = 0;
  TarReader reader([&](char* buffer, std::size_t size) -> Result<std::size_t> {
    const std::size_t count = archive.copy(buffer, size, at);
    at += count;
    return count;
  });
  auto unpacked = unpack(reader, to, {.bytes_max = 1 << 20, .layer_ids = image_ids()});
  if (unpacked) REQUIRE(write_implied(to, unpacked->implied));
  return unpacked;
}

std::string mode_of(const std::string& path) {
  struct stat info {};
  if (::lstat(path.c_str(), &info) != 0) return "missing";
  return octal(info.st_mode & 07777, 4).substr(0, 4) + " " +
         std::to_string(info.st_uid - image_ids().outside);
}

}  // namespace

TEST_CASE("odd layers that other tools accept are unpacked", "[images][unpack][odd]") {
  TestDirectory directory;
  const std::string lower = directory.path() + "/lower/root";
  const std::string upper = directory.path() + "/upper/root";
  const auto first = unpack_layer(archive_of(&OddLayer::lower), lower);
  REQUIRE(first);
  const auto second = unpack_layer(archive_of(&OddLayer::upper), upper);
  INFO((second ? std::string() : second.error().message()));
  REQUIRE(second);
  const std::string image = directory.path() + "/image";
  REQUIRE(copy_layers({lower, upper}, image, {}));
  for (const OddLayer& layer : odd_layers()) {
    INFO(layer.name);
    CHECK(files_in(image, layer.files.substr(0, 1)) == layer.files);
  }
  CHECK_FALSE(fs::exists(image + "/.wh..wh.plnk"));
}

TEST_CASE("a task sees the files of odd layers", "[images][launcher][odd]") {
  PreparingWorld world;
  auto busybox = busybox_layer();
  if (!busybox || !world.has_images()) return;
  // Empty layers are often there twice.
  const std::string empty = tar_of({});
  const std::string name = write_layout(make_image({*busybox, empty, archive_of(&OddLayer::lower),
                                                    archive_of(&OddLayer::upper), empty},
                                                   "\"Env\":[\"PATH=/bin\"]"),
                                        world.path() + "/layout");
  world.open();
  std::string expected;
  std::string script = "cd /; for d in";
  for (const OddLayer& layer : odd_layers()) {
    const std::string place = layer.files.substr(0, 1);
    script += " " + place;
    expected += layer.files + "\n";
  }
  script +=
      "; do echo $(/bin/busybox find $d -not -type d | /bin/busybox sort | while read f; do "
      "if [ -L $f ]; then echo \"$f->$(readlink $f)\"; else echo $f=$(cat $f); fi; done); done";
  world.launch(image_task("t", name, script));
  const TaskEnd end = world.await_end("t");
  INFO(end.message << world.output("t", "stderr"));
  CHECK(end == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("t") == expected);
}

TEST_CASE("a directory without an entry keeps the mode and the owner of lower layers",
          "[images][unpack][odd]") {
  if (::geteuid() != 0) {
    MARK_SKIPPED("only root can give files to others");
    return;
  }
  TestDirectory directory;
  std::vector<std::string> layers;
  const auto add = [&](const std::vector<TarFile>& files) {
    layers.push_back(directory.path() + "/" + std::to_string(layers.size()) + "/root");
    REQUIRE(unpack_layer(tar_of(files), layers.back()));
  };
  add({{.path = "tmp", .type = '5', .mode = 01777},
       {.path = "srv/app", .type = '5', .mode = 0750, .user = 1000},
       {.path = "srv/app/data", .type = '5', .mode = 0700, .user = 1000},
       {.path = "gone", .type = '5', .mode = 0700},
       {.path = "emptied", .type = '5', .mode = 0711},
       {.path = "lib", .type = '2', .link = "srv"}});
  add({{.path = "tmp/x"}, {.path = "srv/app/data/x"}, {.path = "new/x"}, {.path = "lib/app/x"}});
  add({{.path = "tmp/y"},
       {.path = ".wh.gone"},
       {.path = "gone/x"},
       {.path = "emptied/.wh..wh..opq"},
       {.path = "emptied/x"}});
  const std::string further = directory.path() + "/directories";
  auto made = make_directory_layer(layers, further);
  REQUIRE(made);
  REQUIRE(*made);
  layers.push_back(further);
  const std::string image = directory.path() + "/image";
  REQUIRE(copy_layers(layers, image, {}));
  CHECK(mode_of(image + "/tmp") == "1777 0");
  CHECK(mode_of(image + "/srv/app") == "0750 1000");
  CHECK(mode_of(image + "/srv/app/data") == "0700 1000");
  CHECK(mode_of(image + "/emptied") == "0711 0");
  CHECK(mode_of(image + "/gone") == "0755 0");
  CHECK(mode_of(image + "/new") == "0755 0");
  CHECK(fs::is_directory(fs::symlink_status(image + "/lib")));
  for (const char* path : {"/tmp/x", "/tmp/y", "/srv/app/data/x", "/lib/app/x"}) {
    CHECK(fs::exists(image + path));
  }

  const auto none = make_directory_layer({layers[0]}, directory.path() + "/none");
  REQUIRE(none);
  CHECK_FALSE(*none);
  CHECK_FALSE(fs::exists(directory.path() + "/none"));
}

TEST_CASE("faults of a layer are no faults of the agent", "[images][unpack][odd]") {
  TestDirectory directory;
  const auto code_of = [&](const std::vector<TarFile>& files) {
    fs::remove_all(directory.path() + "/layer");
    auto unpacked = unpack_layer(tar_of(files), directory.path() + "/layer/root");
    return unpacked ? Errc::ok : unpacked.error().code;
  };
  CHECK(code_of({{.path = "l", .type = '2', .link = "l"}, {.path = "l/x"}}) == Errc::corrupt);
  CHECK(code_of({{.path = "x", .type = '1', .link = "missing"}}) == Errc::corrupt);
  const std::string record = "315 path=" + std::string(305, 'n') + "\n";
  REQUIRE(record.size() == 315);
  CHECK(code_of({{.path = "x", .contents = record, .type = 'x'}, {.path = "x"}}) == Errc::corrupt);
}
