#!/bin/sh
# This script has made the files beside it. Each has 32 by 16 pixels, and the
# word SECRET in its metadata. It needs ffmpeg and exiftool.
set -e
make() { ffmpeg -v error -y -f lavfi -i testsrc=size=32x16:rate=2:duration=1 "$@"; }
make -frames 1 photo.jpg
make -frames 1 photo.avif
make -plays 0 -f apng animation.png
make -c:v libwebp_anim animation.webp
make animation.gif
make -c:v libvpx-vp9 -pix_fmt yuv420p -metadata comment=SECRET video.mp4
exiftool -q -m -overwrite_original -GPS:GPSAreaInformation=SECRET -XMP:City=SECRET -IPTC:City=SECRET -Comment=SECRET \
	-EXIF:Orientation#=6 photo.* animation.* video.mp4
printf 'a SECRET video of a phone' | tee -a photo.jpg animation.png animation.webp >>animation.gif
