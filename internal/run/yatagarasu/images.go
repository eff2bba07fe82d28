package yatagarasu

var imageMetrics = []metric{
	{"yatagarasu_image_processing_total", counter, "images that this node made", sum("rookery_image_jobs_total", nil)},
	{
		"yatagarasu_image_processing_errors_total", counter, "images that this node could not make",
		sum("rookery_image_errors_total", nil),
	},
	{
		"yatagarasu_image_errors_by_type_total", counter, "images that this node could not make, by reason",
		sum("rookery_image_errors_total", nil, label{of: "reason", to: "type"}),
	},
	{
		"yatagarasu_image_formats_total", counter, "made images by their format",
		sum("rookery_image_jobs_total", nil, label{of: "format"}),
	},
	{
		"yatagarasu_image_transformations_total", counter, "made images by the steps that they needed",
		sum("rookery_image_operations_total", nil, label{of: "type"}),
	},
	{
		"yatagarasu_image_bytes_original_total", counter, "bytes of the sources of made images",
		sum("rookery_derive_source_bytes_total", where("kind", "image")),
	},
	{
		"yatagarasu_image_bytes_processed_total", counter, "bytes of made images",
		sum("rookery_derive_output_bytes_total", where("kind", "image")),
	},
	{
		"yatagarasu_image_bytes_saved_total", counter, "bytes by which made images were smaller than their sources",
		sum("rookery_image_saved_bytes_total", nil),
	},
	{
		"yatagarasu_image_cache_hits_total", counter, "answers with an image that had been made before",
		sum("rookery_image_requests_total", where("outcome", "hit")),
	},
	{
		"yatagarasu_image_cache_misses_total", counter, "answers that waited for an image to be made",
		sum("rookery_image_requests_total", where("outcome", "miss")),
	},
	{
		"yatagarasu_image_processing_duration_us", summary,
		"microseconds to make an image, since the start", (*page).imageTimes,
	},
}

// imageTimes returns the quantiles of the times to make an image, in microseconds.
func (p *page) imageTimes() samples {
	all := samples{}
	all.addQuantiles("", p.Durations.images)
	for labels := range all {
		all[labels] *= 1e6
	}
	return all
}
