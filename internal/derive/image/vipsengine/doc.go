// Package vipsengine makes images with libvips 8.14 or later. It runs in the worker rookery-vips, and is empty
// without the build tag vips.
//
// libvips decodes, resizes and encodes, which is where the time goes. The steps between resizing and encoding are
// those of goengine, so colours, effects and watermarks are the same with both engines. Animations, GIFs,
// palettes and enlargements are left to Go too: libvips needs all frames in one image, and some builds of it
// cannot write GIF.
package vipsengine
