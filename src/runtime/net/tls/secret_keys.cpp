#include "runtime/net/tls/secret_keys.hpp"

#include <openssl/evp.h>
#include <openssl/rand.h>
#include <unistd.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/text/hex.hpp"
#include "runtime/net/text_file.hpp"
#include "runtime/net/tls/hmac.hpp"
#include "runtime/net/tls/openssl.hpp"

namespace cluster::net {
namespace {

constexpr std::size_t key_size = 32;
constexpr std::size_t nonce_size = 12;
constexpr std::size_t tag_size = 16;

using CipherPointer = OpensslPointer<EVP_CIPHER_CTX, EVP_CIPHER_CTX_free>;

struct SecretKey {
  std::string name;  // SealedValue::key
  std::string bytes;
};

const unsigned char* octets(ByteView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}
unsigned char* octets(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }

// Returns the bytes, or "" if the line is no key.
std::string key_in(std::string_view line) {
  std::string bytes;
  if (line.size() != 2 * key_size) return {};
  for (std::size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    const bool is_digit = c >= '0' && c <= '9';
    const char small = static_cast<char>(c | 0x20);
    if (!is_digit && (small < 'a' || small > 'f')) return {};
    const int value = is_digit ? c - '0' : small - 'a' + 10;
    if (i % 2 == 0) bytes += '\0';
    bytes.back() = static_cast<char>(bytes.back() * 16 + value);
  }
  return bytes;
}

Result<std::vector<SecretKey>> read_keys(const std::string& path) {
  auto text = read_file(path);
  if (!text) return Error{Errc::invalid_argument, text.error().context};
  std::vector<SecretKey> keys;
  for (std::size_t at = 0; at < text->size();) {
    const std::size_t end = std::min(text->find('\n', at), text->size());
    std::string_view line = std::string_view(*text).substr(at, end - at);
    at = end + 1;
    while (!line.empty() && (line.back() == '\r' || line.back() == ' ')) line.remove_suffix(1);
    if (line.empty()) continue;
    std::string key = key_in(line);
    if (key.empty()) {
      return Error{Errc::invalid_argument,
                   path +
                       ": each line must be a key of 64 hexadecimal digits, as `openssl rand "
                       "-hex 32` prints it"};
    }
    std::string name = hex_of(hmac_sha256(key, "cluster secrets: name of the key")).substr(0, 8);
    keys.push_back({std::move(name), std::move(key)});
  }
  if (keys.empty()) return Error{Errc::invalid_argument, path + " has no key"};
  return keys;
}

// The tag covers this beside the value.
std::string context_of(std::string_view name) { return "cluster secret 1 " + std::string(name); }

Error no_cipher() { return {Errc::failed, "OpenSSL cannot encrypt: " + take_openssl_error()}; }

class SecretKeys final : public SecretBox {
 public:
  SecretKeys(std::string path, std::vector<SecretKey> keys)
      : path_(std::move(path)), keys_(std::move(keys)) {}

  Result<SealedValue> seal(std::string_view name, ByteView value) override {
    if (auto keys = read_keys(path_)) keys_ = *std::move(keys);
    if (keys_.empty()) {
      return Error{Errc::failed, "the leading master has no key for secrets; copy it to " + path_ +
                                     ", or start all masters with --secrets-key FILE"};
    }
    const SecretKey& key = *std::find_if(keys_.begin(), keys_.end() - 1, [&](const SecretKey& one) {
      return !is_usable_ || is_usable_(one.name);
    });
    OpensslUse use;
    if (!use) return Error{Errc::closed, "the process is exiting"};
    std::string data(nonce_size + value.size() + tag_size, '\0');
    unsigned char* out = octets(data);
    const std::string context = context_of(name);
    const CipherPointer cipher(EVP_CIPHER_CTX_new());
    int size = 0;
    const bool is_done =
        cipher && RAND_bytes(out, nonce_size) == 1 &&
        EVP_EncryptInit_ex(cipher.get(), EVP_aes_256_gcm(), nullptr, octets(key.bytes), out) == 1 &&
        EVP_EncryptUpdate(cipher.get(), nullptr, &size, octets(context),
                          static_cast<int>(context.size())) == 1 &&
        EVP_EncryptUpdate(cipher.get(), out + nonce_size, &size, octets(value),
                          static_cast<int>(value.size())) == 1 &&
        EVP_EncryptFinal_ex(cipher.get(), out + nonce_size + value.size(), &size) == 1 &&
        EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_GET_TAG, tag_size,
                            out + nonce_size + value.size()) == 1;
    if (!is_done) return no_cipher();
    return SealedValue{.key = key.name, .data = Bytes(std::move(data))};
  }

  Result<Bytes> open(std::string_view name, const SealedValue& sealed) override {
    const SecretKey* key = find(sealed.key);
    if (key == nullptr) {
      if (auto keys = read_keys(path_)) keys_ = *std::move(keys);
      key = find(sealed.key);
    }
    if (key == nullptr) {
      return Error{Errc::not_found, "secret " + std::string(name) + " needs the key " + sealed.key +
                                        ", which is not in " + path_};
    }
    const Error wrong{Errc::corrupt, "secret " + std::string(name) +
                                         " cannot be decrypted: its stored value was changed"};
    if (sealed.data.size() < nonce_size + tag_size) return wrong;
    OpensslUse use;
    if (!use) return Error{Errc::closed, "the process is exiting"};
    const ByteView nonce = sealed.data.view().substr(0, nonce_size);
    const ByteView body =
        sealed.data.view().substr(nonce_size, sealed.data.size() - nonce_size - tag_size);
    std::string tag(sealed.data.view().substr(nonce_size + body.size()));
    std::string value(body.size(), '\0');
    const std::string context = context_of(name);
    const CipherPointer cipher(EVP_CIPHER_CTX_new());
    int size = 0;
    unsigned char end = 0;  // This cipher has nothing left for its last step.
    const bool is_ready = cipher && EVP_DecryptInit_ex(cipher.get(), EVP_aes_256_gcm(), nullptr,
                                                       octets(key->bytes), octets(nonce)) == 1;
    if (!is_ready) return no_cipher();
    const bool is_right =
        EVP_DecryptUpdate(cipher.get(), nullptr, &size, octets(context),
                          static_cast<int>(context.size())) == 1 &&
        EVP_DecryptUpdate(cipher.get(), octets(value), &size, octets(body),
                          static_cast<int>(body.size())) == 1 &&
        EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_SET_TAG, tag_size, tag.data()) == 1 &&
        EVP_DecryptFinal_ex(cipher.get(), &end, &size) == 1;
    if (!is_right) return wrong;
    return Bytes(std::move(value));
  }

  // The file counts, because a key that is only in memory does not outlast the process.
  std::vector<std::string> key_names() override {
    std::vector<std::string> names;
    if (auto keys = read_keys(path_)) {
      for (SecretKey& key : *keys) names.push_back(std::move(key.name));
    }
    return names;
  }

  void limit_keys(const IsUsable& is_usable) override { is_usable_ = is_usable; }

 private:
  const SecretKey* find(const std::string& name) const {
    for (const SecretKey& key : keys_) {
      if (key.name == name) return &key;
    }
    return nullptr;
  }

  const std::string path_;
  std::vector<SecretKey> keys_;  // The newest first.
  IsUsable is_usable_;
};

}  // namespace

Result<std::shared_ptr<SecretBox>> open_secret_keys(const std::string& path, bool is_optional) {
  if (is_optional && ::access(path.c_str(), F_OK) != 0) {
    return std::shared_ptr<SecretBox>(std::make_shared<SecretKeys>(path, std::vector<SecretKey>()));
  }
  auto keys = read_keys(path);
  if (!keys) return std::move(keys).error();
  return std::shared_ptr<SecretBox>(std::make_shared<SecretKeys>(path, *std::move(keys)));
}

Result<std::string> make_secret_key() {
  OpensslUse use;
  std::string key(key_size, '\0');
  if (!use || RAND_bytes(octets(key), key_size) != 1) return no_cipher();
  return hex_of(key) + "\n";
}

}  // namespace cluster::net
