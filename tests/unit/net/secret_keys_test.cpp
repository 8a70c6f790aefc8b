// Tests the encryption of secrets, and changes of its keys.
#include "runtime/net/tls/secret_keys.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "tests/catch.hpp"

using namespace cluster;
using Catch::Contains;

namespace {

class KeyFile {
 public:
  KeyFile() {
    std::string name = (std::filesystem::temp_directory_path() / "cluster-keys-XXXXXX").string();
    REQUIRE(::mkdtemp(name.data()) != nullptr);
    folder_ = name;
  }
  ~KeyFile() { std::filesystem::remove_all(folder_); }
  KeyFile(const KeyFile&) = delete;
  KeyFile& operator=(const KeyFile&) = delete;

  std::string path() const { return folder_ + "/secrets.key"; }
  void write(const std::string& text) const { std::ofstream(path()) << text; }

 private:
  std::string folder_;
};

std::shared_ptr<SecretBox> open_box(const KeyFile& file) {
  auto box = net::open_secret_keys(file.path());
  REQUIRE(box);
  return *std::move(box);
}

}  // namespace

TEST_CASE("a value is decrypted under its own name only, and never visible", "[net][secrets]") {
  KeyFile file;
  file.write(*net::make_secret_key());
  const auto box = open_box(file);
  for (const std::string& value :
       {std::string(), std::string("hunter2"), std::string(70'000, '\0')}) {
    auto sealed = box->seal("web/key", value);
    REQUIRE(sealed);
    const bool is_hidden = value.empty() || sealed->data.view().find(value) == ByteView::npos;
    CHECK(is_hidden);
    CHECK(box->seal("web/key", value)->data != sealed->data);
    CHECK(box->open("web/key", *sealed)->view() == value);
    CHECK(box->open("web/other", *sealed).error().code == Errc::corrupt);
  }
}

TEST_CASE("a changed value is refused, whichever byte was changed", "[net][secrets]") {
  KeyFile file;
  file.write(*net::make_secret_key());
  const auto box = open_box(file);
  const SealedValue sealed = *box->seal("a", "hunter2");
  for (std::size_t i = 0; i < sealed.data.size(); ++i) {
    std::string changed(sealed.data.view());
    changed[i] = static_cast<char>(changed[i] ^ 1);
    CHECK(box->open("a", {sealed.key, Bytes(std::move(changed))}).error().code == Errc::corrupt);
    CHECK(box->open("a", {sealed.key, sealed.data.slice(0, i)}).error().code == Errc::corrupt);
  }
}

TEST_CASE("a new key encrypts at once, and the old one decrypts while it is in the file",
          "[net][secrets]") {
  KeyFile file;
  const std::string old_key = *net::make_secret_key(), new_key = *net::make_secret_key();
  file.write(old_key);
  const auto box = open_box(file);
  const SealedValue before = *box->seal("a", "x");
  file.write("\n" + new_key + old_key);
  const SealedValue after = *box->seal("a", "x");
  CHECK(after.key != before.key);
  CHECK(box->open("a", before)->view() == "x");

  // A process that started with the old key reads the file again when it needs the new one.
  file.write(old_key);
  const auto other = open_box(file);
  file.write(new_key);
  CHECK(other->open("a", after)->view() == "x");
  const auto lost = other->open("a", before);
  CHECK(lost.error().code == Errc::not_found);
  CHECK_THAT(lost.error().context, Contains(before.key));
}

TEST_CASE("a file without keys is refused, with the command that makes one", "[net][secrets]") {
  KeyFile file;
  CHECK_THAT(net::open_secret_keys(file.path()).error().context, Contains("No such file"));
  for (const char* text : {"secret\n", "0123\n"}) {
    file.write(text);
    CHECK_THAT(net::open_secret_keys(file.path()).error().context,
               Contains("openssl rand -hex 32"));
  }
  file.write("\n");
  CHECK_THAT(net::open_secret_keys(file.path()).error().context, Contains("has no key"));
}
