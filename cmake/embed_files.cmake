# Writes the files of FOLDER and GENERATED into the source OUTPUT, for src/node/gateway/web/site.hpp. Run as a script:
#   cmake -DFOLDER=web -DGENERATED=site -DOUTPUT=site_files.cpp -P cmake/embed_files.cmake
file(GLOB_RECURSE files RELATIVE ${FOLDER} ${FOLDER}/*)
file(GLOB_RECURSE generated RELATIVE ${GENERATED} ${GENERATED}/*)
list(APPEND files ${generated})
list(FILTER files INCLUDE REGEX "\\.(html|js|css|svg|png|json|webmanifest)$")
list(SORT files)
set(arrays "")
set(rows "")
set(number 0)
foreach(file IN LISTS files)
  if(EXISTS ${FOLDER}/${file})
    file(READ ${FOLDER}/${file} hex HEX)
  else()
    file(READ ${GENERATED}/${file} hex HEX)
  endif()
  string(LENGTH "${hex}" size)
  math(EXPR size "${size} / 2")
  string(REGEX REPLACE "([0-9a-f][0-9a-f])" "0x\\1," bytes "${hex}")
  # The zero at the end makes an empty file a valid array.
  string(APPEND arrays "constexpr unsigned char web_file_${number}[] = {${bytes}0};\n")
  string(APPEND rows "      {\"${file}\", {reinterpret_cast<const char*>(web_file_${number}), ${size}}},\n")
  math(EXPR number "${number} + 1")
endforeach()
file(WRITE ${OUTPUT} "// Made by cmake/embed_files.cmake.
#include \"node/gateway/web/site.hpp\"

namespace cluster::gateway {
namespace {
${arrays}}  // namespace

const std::vector<SiteFile>& site_files() {
  static const std::vector<SiteFile> files = {
${rows}  };
  return files;
}

}  // namespace cluster::gateway
")
