# Writes OUTPUT/xterm/modules.js and OUTPUT/xterm/xterm.css for web/parts/xterm.js, from the CommonJS modules of xterm.js
# in the directory MODULES. Without them, the list of modules is empty. Run as a script:
#   cmake -DMODULES=/usr/share/nodejs -DOUTPUT=site -P cmake/bundle_xterm.cmake
cmake_minimum_required(VERSION 4.4)
set(files "")
set(style "")
if(EXISTS ${MODULES}/xterm/css/xterm.css)  # Version 5
  set(files xterm/lib/xterm.js xterm-addon-fit/lib/xterm-addon-fit.js xterm-addon-canvas/lib/xterm-addon-canvas.js)
  file(READ ${MODULES}/xterm/css/xterm.css style)
elseif(EXISTS ${MODULES}/xterm/lib/xterm.css)  # Version 3
  file(GLOB_RECURSE files RELATIVE ${MODULES} ${MODULES}/xterm/lib/*.js)
  list(FILTER files EXCLUDE REGEX "\\.test\\.js$|/addons/")
  list(APPEND files xterm/lib/addons/fit/fit.js)
  file(READ ${MODULES}/xterm/lib/xterm.css style)
endif()
set(modules "")
foreach(file IN LISTS files)
  file(READ ${MODULES}/${file} text)
  string(REGEX REPLACE "//# sourceMappingURL=[^\n]*" "" text "${text}")
  string(APPEND modules "\"/${file}\"(module, exports, require) {\n${text}\n},\n")
endforeach()
file(WRITE ${OUTPUT}/xterm/modules.js "// xterm.js; xterm.css has its licence.\nexport default {\n${modules}};\n")
file(WRITE ${OUTPUT}/xterm/xterm.css "${style}")
