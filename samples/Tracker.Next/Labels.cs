using System.ComponentModel.DataAnnotations;
using GrainDb.Updates;

namespace GrainDb.Tracker;

internal static class Labels
{
    public static async Task<IResult> AddAsync(Store store, long id, [MaxLength(50)] string label)
    {
        var labelled = await store.Issues.UpdateOrSkipAsync(Keys.Issue(id), found =>
            found is null ? Update.Skip : found.Value with { Labels = [.. found.Value.Labels.Union([label])] }
        );
        return labelled is null ? Results.NotFound() : Results.Ok(labelled.Value);
    }
}
