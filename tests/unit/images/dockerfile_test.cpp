#include "api/images/dockerfile.hpp"

#include "tests/catch.hpp"

namespace cluster::agentlib {

TEST_CASE("a Dockerfile's images are found behind variables, and stages are none", "[images]") {
  const std::string text = R"(# FROM comment
ARG TAG=1 NAME="base"
from --platform=linux/amd64 \
  # between
  ${HOST:+$HOST/}${OTHER:-${NAME}}:$TAG AS Base
ARG NAME=local
RUN --mount=type=bind,from=tools,target=/t python <<'END'
from app import main
END
FROM $NAME AS second
COPY --from=base /a /a
COPY --chown=1 --from=files /b /b
FROM last)";
  const auto found = [&](std::string_view target) {
    std::string all;
    for (const DockerfileImage& image : images_in_dockerfile(text, {{"TAG", "2"}}, target))
      all += image.name + "=" + text.substr(image.offset, image.size) + " ";
    return all;
  };

  CHECK(found("base") == "base:2=${HOST:+$HOST/}${OTHER:-${NAME}}:$TAG tools=tools ");
  CHECK(found("") == found("base") + "files=files last=last ");
}

}  // namespace cluster::agentlib
