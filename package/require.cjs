/** The package for `require`. */
if (!require('../deploy/first-use.mjs').hasJavaScript())
  require('../deploy/complete-package.mjs').compileSources();
module.exports = require('../out/package/node.js');
