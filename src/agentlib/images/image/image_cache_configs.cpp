// Looks up images without pulling them. Their published configurations are cached by digest.
#include <algorithm>

#include "agentlib/images/built_images/image_replicas.hpp"
#include "agentlib/images/image/image_cache.hpp"

namespace cluster::agentlib {

ImageRecords ImageCache::records_for(const std::string& text, std::string_view secret) const {
  const std::string file = is_local_image(text) ? text.substr(0, text.rfind("@sha256:")) : text;
  const auto name = parse_image_name(file, options_.registry);
  return records_.of(user_of_image(name && !parse_built_image(text) ? *name : ImageName(), secret,
                                   options_.registry));
}

Result<std::string> ImageCache::digest_in_use(const std::string& text,
                                              const std::vector<std::string>& layers,
                                              std::string_view secret) const {
  const ImageRecords records = records_for(text, secret);
  const auto name = parse_image_name(text, options_.registry);
  const auto known = name ? records.find_name(*name) : std::nullopt;
  const auto image = known ? records.load_any(known->digest) : std::nullopt;
  if (image && !std::ranges::search(layers, image->layers).empty()) {
    // The digest of the manifest itself would exclude machines of other architectures.
    std::string digest = name->is_remote() ? known->published : known->digest;
    if (!digest.empty()) return digest;
  }
  return Error{Errc::not_found, "the digest of the task's image is not known"};
}

Result<ImageConfig> ImageCache::inspect(const std::string& name, const std::stop_token& cancel,
                                        std::string_view secret) {
  const std::string pin = name.substr(name.rfind('@') + 1);
  const auto built = parse_built_image(name);
  const Result<std::string> digest = built            ? built->digest
                                     : is_digest(pin) ? pin
                                                      : resolve(name, cancel, secret);
  if (!digest) return digest.error();
  if (const auto image = records_for(name, secret).load_any(*digest)) return image->config;
  return published_config(name, *digest, cancel, secret);
}

void ImageCache::add_health_check(const std::string& name, Image& image,
                                  const std::stop_token& cancel, std::string_view secret) {
  const auto config = published_config(name, image.digest, cancel, secret);
  if (config) {
    image.config.health_check = config->health_check;
    image.config.shell = config->shell;
  } else if (!cancel.stop_requested()) {
    logger_.warning("cannot read the image's health check", "image", name, "why",
                    config.error().context);
  }
}

Result<ImageConfig> ImageCache::published_config(const std::string& text, const std::string& digest,
                                                 const std::stop_token& cancel,
                                                 std::string_view secret) {
  if (auto known = records_for(text, secret).load_config(digest)) return *std::move(known);
  const auto name = source_of(text, digest, cancel);
  if (!name) return name.error();
  const auto login = registry_login_for(*name, secret, options_.auth_file, options_.registry);
  if (!login) return login.error();
  return fetch_config(*name, *login, digest, cancel);
}

Result<ImageConfig> ImageCache::fetch_config(const ImageName& name, const RegistryLogin& login,
                                             const std::string& digest,
                                             const std::stop_token& cancel) {
  const RegistryWait wait{.host = name.host, .silence_max = 3 * options_.cached_silence_max};
  const auto json = watch_.run(wait, cancel, [&](const std::stop_token& stop) {
    return inspect_config(skopeo_options(name, login), name, stop);
  });
  if (!json) return json.error();
  records_.of(login.user).save_config(digest, *json);
  return decode_image_config(*json);
}

// Returns a name under which skopeo finds exactly this digest.
Result<ImageName> ImageCache::source_of(const std::string& text, const std::string& digest,
                                        const std::stop_token& cancel) {
  if (const auto built = parse_built_image(text); built && options_.built) {
    const auto layout = options_.built->fetch(*built, cancel);
    if (!layout) return layout.error();
    return ImageName{.transport = "oci", .path = *layout};
  }
  if (!is_local_image(text)) {
    auto name = checked_name(text);
    if (name) name->digest = digest;
    return name;
  }
  const std::string file = text.substr(0, text.rfind("@" + digest));
  const auto present = resolve(file, cancel);
  if (!present) return present.error();
  if (*present != digest) return Error{Errc::not_found, file + " has been replaced"};
  return checked_name(file);
}

}  // namespace cluster::agentlib
