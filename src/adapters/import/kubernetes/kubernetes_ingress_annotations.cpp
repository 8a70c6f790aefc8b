#include "adapters/import/kubernetes/kubernetes_ingress_annotations.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "api/model/service.hpp"
#include "base/text/base64.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::importing::kubernetes {
namespace {

// With any controller, an annotation with one of these words may restrict access.
constexpr std::array<std::string_view, 19> protection_words{
    "auth",         "whitelist", "allowlist", "allow-list", "blacklist",      "deny",     "block",
    "source-range", "cidr",      "snippet",   "middleware", "plugin",         "security", "waf",
    "oidc",         "jwt",       "policy",    "ssl-verify", "ssl-passthrough"};

std::vector<std::string> annotation_items(std::string_view text, char separator) {
  std::vector<std::string> items;
  for (const std::string_view item : split(text, {&separator, 1})) {
    if (!without_spaces(item).empty()) items.emplace_back(without_spaces(item));
  }
  return items;
}

const Json* nested_field(const Object& object, const char* outer, const char* inner) {
  const auto table = object.value->find(outer);
  return table != object.value->end() && table->contains(inner) ? &(*table)[inner] : nullptr;
}

std::string annotation_text(const Json* value) {
  return value == nullptr ? "" : plain_text(*value);
}

class AnnotationReader {
 public:
  AnnotationReader(const Object& ingress, const Objects& objects)
      : ingress_(ingress), objects_(objects) {}

  IngressAnnotations read() && {
    read_class(annotation_text(nested_field(ingress_, "spec", "ingressClassName")),
               ingress_.place + "/spec/ingressClassName");
    const Json* annotations = nested_field(ingress_, "metadata", "annotations");
    if (annotations == nullptr || !annotations->is_object()) return result_;
    for (const auto& one : annotations->items()) read(one.key(), annotation_text(&one.value()));
    if (!basic_place_.empty() && result_.route.auth.empty() && !result_.has_lost_protection) {
      lose_protection(basic_place_, "has no auth-secret beside it");
    }
    return std::move(result_);
  }

 private:
  void read(const std::string& key, const std::string& value) {
    const std::string name = key.substr(key.rfind('/') + 1);
    const std::string place = pointer(ingress_.place + "/metadata/annotations", key);
    if (name == "ingress.class" || name == "scheme") return read_class(value, place);
    if (name == "auth-secret") return read_passwords(value, place);
    if (name == "auth-type" && value == "basic") {
      basic_place_ = place;
    } else if (name == "whitelist-source-range" || name == "allowlist-source-range" ||
               name == "inbound-cidrs") {
      const auto networks = annotation_items(value, ',');
      if (!std::ranges::all_of(networks, is_client_network))
        return lose_protection(place, "is no list of addresses and networks");
      result_.route.allow_addresses = networks;
    } else if (!read_setting(name, value)) {
      const bool protects = value != "false" && !key.starts_with("cert-manager.io/") &&
                            name != "resource-policy" && name != "ssl-policy" &&
                            std::ranges::any_of(protection_words, [&](std::string_view word) {
                              return name.find(word) != std::string::npos;
                            });
      if (protects) return lose_protection(place, "may restrict access, and cannot be converted");
      ingress_.findings->push_back(
          {place, "has no effect",
           name.starts_with("limit-") || name.starts_with("canary") || name == "backend-protocol"});
    }
  }

  // Returns false if the annotation is not converted.
  bool read_setting(const std::string& name, const std::string& value) {
    ExposeSettings& route = result_.route;
    const auto& protocols = Words<IngressProtocol>::all;
    const auto* protocol = std::ranges::find(protocols, lower_case(value));
    const auto number = parse_whole_number(value, 1, 1'000'000);
    if (name == "backend-protocol" && protocol != protocols.end()) {
      route.protocol = static_cast<IngressProtocol>(protocol - protocols.begin());
    } else if (name == "rewrite-target") {
      result_.rewrite_target = value;
    } else if (name == "limit-rps" && number) {
      route.requests_max = static_cast<std::uint32_t>(*number);
    } else if (name == "affinity" && value == "cookie") {
      route.sticky = true;
    } else if (name == "force-ssl-redirect" && value == "true") {
      route.https_only = true;
    } else if (name == "ssl-redirect" && value == "false") {
      route.https_only = route.https_only.value_or(false);
    } else {
      return name == "auth-realm" || name == "use-regex" || name == "ssl-redirect" ||
             (name == "auth-secret-type" && value == "auth-file");
    }
    return true;
  }

  void read_class(const std::string& name, const std::string& place) {
    if (name.find("internal") == std::string::npos && name.find("private") == std::string::npos &&
        name != "tailscale")
      return;
    result_.route.groups = {"internal"};
    ingress_.findings->push_back(
        {place, "is " + name + ", so only `cluster ingress --group internal` serves these routes"});
  }

  void read_passwords(const std::string& secret, const std::string& place) {
    ExposeSettings users;
    for (const Object& object : objects_.all()) {
      const bool is_meant = secret == object.space + "/" + object.name ||
                            (secret == object.name && object.space == ingress_.space);
      if (object.kind != "Secret" || !is_meant) continue;
      std::string file = annotation_text(nested_field(object, "stringData", "auth"));
      if (file.empty())
        file = from_base64(annotation_text(nested_field(object, "data", "auth"))).value_or("");
      for (const std::string& line : annotation_items(file, '\n')) {
        const auto parts = annotation_items(line, ':');
        if (parts.size() >= 2 && !line.starts_with('#')) users.auth[parts[0]] = parts[1];
      }
    }
    if (users.auth.empty())
      return lose_protection(place,
                             "names no Secret of these files that has users in its key auth");
    if (const std::string problem = problem_of(users); !problem.empty())
      return lose_protection(place, "cannot be converted: " + problem);
    result_.route.auth = std::move(users.auth);
    ingress_.findings->push_back(
        {place, "became expose.auth, whose hashes are visible to all who may see the service"});
  }

  void lose_protection(const std::string& place, const std::string& why) {
    result_.has_lost_protection = true;
    ingress_.findings->push_back(fatal_finding(
        place, why + "; this Ingress is not published (docs/applications/ingress.md)"));
  }

  const Object& ingress_;
  const Objects& objects_;
  IngressAnnotations result_;
  std::string basic_place_;  // Set if it asks for basic authentication.
};

}  // namespace

IngressAnnotations read_ingress_annotations(const Object& ingress, const Objects& objects) {
  return AnnotationReader(ingress, objects).read();
}

}  // namespace cluster::importing::kubernetes
