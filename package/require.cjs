/** The package for `require`. */
require('../deploy/first-use.mjs').compileJavaScript();
module.exports = require('../out/package/node.js');
