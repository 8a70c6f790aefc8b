#include "api/images/image_codec.hpp"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>

#include "base/text/base64.hpp"
#include "base/text/json_text.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::agentlib {

namespace {

using Json = nlohmann::json;

constexpr std::size_t layers_max = 500;
constexpr std::uint64_t layer_size_max = std::uint64_t{1} << 40;

Json parse(std::string_view text) { return json_from<Json>(text); }

// Returns null if there is no such member.
const Json& member(const Json& object, const char* name) {
  static const Json none;
  if (!object.is_object()) return none;
  const auto found = object.find(name);
  return found == object.end() ? none : *found;
}

std::string text_of(const Json& value) {
  return value.is_string() ? value.get_ref<const std::string&>() : std::string();
}

std::uint64_t number_of(const Json& value) {
  return value.is_number_unsigned() ? value.get<std::uint64_t>() : 0;
}

// A key may be a URL, whose path means nothing.
std::string place_of_login(std::string key) {
  if (const std::size_t scheme = key.find("://"); scheme != key.npos) {
    key.erase(0, scheme + 3);
    key.resize(std::min(key.size(), key.find('/')));
  }
  return key == "index.docker.io" || key == "registry-1.docker.io" ? "docker.io" : key;
}

Json logins_in(const Json& file) {
  Json logins = Json::object();
  for (const auto& [key, entry] : member(file, "auths").items()) {
    const std::string place = place_of_login(key);
    const std::string auth = text_of(member(entry, "auth"));
    if (auth.empty() || (place != key && logins.contains(place))) continue;
    logins[place] = {{"auth", auth}, {"identitytoken", text_of(member(entry, "identitytoken"))}};
  }
  return logins;
}

// Credentials can be those of a registry, or of a part of it. Returns null if there are none.
const Json& nearest_login(const Json& logins, const ImageName& name) {
  std::string place = name.host + "/" + name.path;
  while (!logins.contains(place) && place.find('/') != place.npos) place.resize(place.rfind('/'));
  return member(logins, place_of_login(place).c_str());
}

bool read_texts(const Json& value, std::vector<std::string>& to) {
  if (value.is_null()) return true;
  if (!value.is_array()) return false;
  for (const Json& one : value) {
    if (!one.is_string()) return false;
    to.push_back(text_of(one));
    if (to.back().find('\0') != std::string::npos) return false;
  }
  return true;
}

constexpr std::pair<const char*, Duration ImageHealthCheck::*> image_check_times[] = {
    {"Interval", &ImageHealthCheck::interval},
    {"Timeout", &ImageHealthCheck::timeout},
    {"StartPeriod", &ImageHealthCheck::start_period},
    {"StartInterval", &ImageHealthCheck::start_interval}};

// A malformed check counts as none, because most tasks do not use it.
ImageHealthCheck decode_image_check(const Json& json) {
  constexpr std::uint64_t nanoseconds_max = std::uint64_t{365} * 24 * 3600 * 1'000'000'000;
  constexpr std::uint64_t retries_max = 1'000'000;
  ImageHealthCheck check;
  if (!read_texts(member(json, "Test"), check.test)) return {};
  for (const auto& [name, time] : image_check_times) {
    check.*time = std::chrono::duration_cast<Duration>(
        std::chrono::nanoseconds(std::min(number_of(member(json, name)), nanoseconds_max)));
  }
  check.retries =
      static_cast<std::uint32_t>(std::min(number_of(member(json, "Retries")), retries_max));
  return check;
}

Json encode_image_check(const ImageHealthCheck& check) {
  Json json = {{"Test", check.test}};
  for (const auto& [name, time] : image_check_times) {
    if (check.*time != Duration()) json[name] = std::chrono::nanoseconds(check.*time).count();
  }
  if (check.retries != 0) json["Retries"] = check.retries;
  return json;
}

Error bad_image(const std::string& what) { return {Errc::corrupt, "the image's " + what}; }

}  // namespace

Result<std::vector<LayerBlob>> decode_manifest(std::string_view json) {
  const Json manifest = parse(json);
  const Json& layers = member(manifest, "layers");
  if (!layers.is_array()) return bad_image("manifest has no list of layers");
  if (layers.size() > layers_max) return bad_image("manifest has more than 500 layers");
  std::vector<LayerBlob> all;
  for (const Json& layer : layers) {
    LayerBlob blob{.digest = text_of(member(layer, "digest")),
                   .size = number_of(member(layer, "size"))};
    if (!is_digest(blob.digest)) {
      return bad_image("manifest has a layer without a valid sha256 digest");
    }
    if (blob.size > layer_size_max) return bad_image("manifest has a layer of more than 1 TB");
    all.push_back(std::move(blob));
  }
  return all;
}

Result<std::vector<std::string>> decode_manifest_blobs(std::string_view json) {
  const auto layers = decode_manifest(json);
  if (!layers) return layers.error();
  const Json manifest = parse(json);
  std::vector<std::string> digests{text_of(member(member(manifest, "config"), "digest"))};
  if (!is_digest(digests.front())) return bad_image("manifest names no configuration");
  for (const LayerBlob& layer : *layers) digests.push_back(layer.digest);
  return digests;
}

Result<std::string> with_descriptor(std::string_view json, const std::string& digest,
                                    std::size_t size) {
  Json document = parse(json);
  if (!document.is_object()) return bad_image("manifest is no JSON object");
  Json& descriptor =
      member(document, "manifests").is_array() ? document["manifests"][0] : document["config"];
  if (!descriptor.is_object()) return bad_image("manifest names no configuration");
  descriptor["digest"] = digest;
  descriptor["size"] = size;
  return printed(document);
}

Result<ImageConfig> decode_image_config(std::string_view json) {
  const Json document = parse(json);
  if (!document.is_object()) return bad_image("configuration is no JSON object");
  const Json& config = member(document, "config");
  ImageConfig image{.user = text_of(member(config, "User")),
                    .directory = text_of(member(config, "WorkingDir")),
                    .stop_signal = text_of(member(config, "StopSignal")),
                    .health_check = decode_image_check(member(config, "Healthcheck")),
                    .created = text_of(member(document, "created")),
                    .author = text_of(member(document, "author")),
                    .architecture = text_of(member(document, "architecture"))};
  if (!read_texts(member(config, "Shell"), image.shell)) image.shell.clear();
  if (const Json& labels = member(config, "Labels"); labels.is_object()) {
    for (const auto& [name, value] : labels.items()) image.labels[name] = text_of(value);
  }
  std::vector<std::string> environment;
  if (!read_texts(member(config, "Entrypoint"), image.entrypoint) ||
      !read_texts(member(config, "Cmd"), image.command) ||
      !read_texts(member(config, "Env"), environment)) {
    return bad_image("configuration has an Entrypoint, Cmd or Env that is no list of texts");
  }
  for (const std::string& variable : environment) {
    const std::size_t equals = variable.find('=');
    if (equals == 0 || equals == std::string::npos) continue;
    image.environment[variable.substr(0, equals)] = variable.substr(equals + 1);
  }
  if (const Json& volumes = member(config, "Volumes"); volumes.is_object()) {
    for (const auto& [path, unused] : volumes.items()) {
      if (path.find('\0') != std::string::npos) return bad_image("configuration has a NUL byte");
      image.volumes.push_back(path);
    }
  }
  for (const std::string* text : {&image.user, &image.directory}) {
    if (text->find('\0') != std::string::npos) return bad_image("configuration has a NUL byte");
  }
  if (const Json& ports = member(config, "ExposedPorts"); ports.is_object()) {
    for (const auto& [port, unused] : ports.items()) image.exposed_ports.push_back(port);
  }
  return image;
}

std::string encode_image_description(const Image& image, std::uint64_t size) {
  Json config = {{"Entrypoint", image.config.entrypoint},
                 {"Cmd", image.config.command},
                 {"User", image.config.user},
                 {"WorkingDir", image.config.directory},
                 {"StopSignal", image.config.stop_signal}};
  for (const auto& [name, value] : image.config.environment)
    config["Env"].push_back(name + "=" + value);
  for (const std::string& path : image.config.volumes) config["Volumes"][path] = Json::object();
  for (const std::string& port : image.config.exposed_ports)
    config["ExposedPorts"][port] = Json::object();
  if (!image.config.health_check.test.empty())
    config["Healthcheck"] = encode_image_check(image.config.health_check);
  if (!image.config.shell.empty()) config["Shell"] = image.config.shell;
  if (!image.config.labels.empty()) config["Labels"] = image.config.labels;
  return printed(Json{{"digest", image.digest},
                      {"size", size},
                      {"config", config},
                      {"created", image.config.created},
                      {"author", image.config.author},
                      {"architecture", image.config.architecture}});
}

bool accepts_every_image(std::string_view policy) {
  const auto accepts = [](const Json& requirements) {
    return requirements.is_array() && requirements.size() == 1 &&
           text_of(member(requirements.front(), "type")) == "insecureAcceptAnything";
  };
  const Json root = parse(policy);
  if (root.size() != (root.contains("transports") ? 2u : 1u)) return false;
  for (const Json& scopes : member(root, "transports")) {
    if (!std::all_of(scopes.begin(), scopes.end(), accepts)) return false;
  }
  return accepts(member(root, "default"));
}

std::string encode_skopeo_request(
    std::string_view method,
    const std::vector<std::variant<std::string, std::uint64_t>>& arguments) {
  Json list = Json::array();
  for (const auto& argument : arguments) {
    std::visit([&](const auto& value) { list.push_back(value); }, argument);
  }
  const Json request = {{"method", std::string(method)}, {"args", std::move(list)}};
  return printed(request);
}

std::optional<SkopeoReply> decode_skopeo_reply(std::string_view json) {
  const Json reply = parse(json);
  const Json& success = member(reply, "success");
  if (!success.is_boolean()) return std::nullopt;
  SkopeoReply read{.text = text_of(member(reply, "value")),
                   .number = number_of(member(reply, "value")),
                   .pipe = static_cast<std::uint32_t>(number_of(member(reply, "pipeid")))};
  if (!success.get<bool>()) {
    read.error = text_of(member(reply, "error"));
    if (read.error.empty()) read.error = "it failed without a reason";
  }
  return read;
}

RegistryChallenge decode_challenge(std::string_view text) {
  RegistryChallenge challenge;
  const std::size_t space = std::min(text.find(' '), text.size());
  challenge.scheme = lower_case(text.substr(0, space));
  text.remove_prefix(space);
  while (!text.empty()) {
    text.remove_prefix(std::min(text.find_first_not_of(" ,"), text.size()));
    const std::size_t equals = text.find("=\"");
    if (equals == std::string_view::npos) break;
    const std::string name = lower_case(text.substr(0, equals));
    text.remove_prefix(equals + 2);
    const std::size_t end = std::min(text.find('"'), text.size());
    const std::string value(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (name == "realm") challenge.realm = value;
    if (name == "service") challenge.service = value;
    if (name == "scope") challenge.scope = value;
  }
  return challenge;
}

std::string decode_registry_token(std::string_view json) {
  const Json answer = parse(json);
  const std::string token = text_of(member(answer, "token"));
  return token.empty() ? text_of(member(answer, "access_token")) : token;
}

std::string find_credentials(std::string_view auth_file, const ImageName& name) {
  const Json logins = logins_in(parse(auth_file));
  return from_base64(text_of(member(nearest_login(logins, name), "auth"))).value_or(std::string());
}

bool has_logins(std::string_view auth_file) { return !logins_in(parse(auth_file)).empty(); }

bool is_auth_file(std::string_view text) { return parse(text).is_object(); }

std::string merge_logins(std::string_view preferred, std::string_view trusted,
                         const ImageName& name) {
  const Json first = logins_in(parse(preferred));
  const Json second = parse(trusted);
  const bool is_covered = !nearest_login(first, name).is_null();
  Json file{{"auths", first}};
  const Json others = logins_in(second);
  for (const auto& [place, login] : others.items()) {
    if (!is_covered || place.substr(0, place.find('/')) != name.host)
      file["auths"].emplace(place, login);
  }
  if (const Json& helpers = member(second, "credHelpers"); helpers.is_object()) {
    file["credHelpers"] = helpers;
    if (is_covered) file["credHelpers"].erase(name.host);
  }
  return printed(file);
}

}  // namespace cluster::agentlib
