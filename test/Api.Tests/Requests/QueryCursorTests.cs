using GrainDb.Api.Queries;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Api.Tests.Requests;

public sealed class QueryCursorTests
{
    private static readonly QueryRequest Query = new("shop");

    [Theory]
    [InlineData(null)]
    [InlineData(0)]
    [InlineData(0x8002)]
    public void A_cursor_keeps_how_its_page_was_read_and_fits_the_query_without_types(int? marks)
    {
        var typed = Query with { OrderBy = """{"path":"$.a","read":{"type":"number"}}"""u8.ToArray() };
        var cursor = QueryCursor.Format(new(new(7), [1], Guid.AllBitsSet, new(5)) { LenientMarks = marks }, typed)!;

        var position = QueryCursor.Parse(cursor, Query with { OrderBy = """{"path":"$.a","read":{}}"""u8.ToArray() });

        Assert.Equal(marks, position.LenientMarks);
        Assert.Equal([1], position.ResumeKey);
    }

    /// <summary>A cursor of 0.4.0 begins with 0x51. One of 0.5.0 has 0x53, and 8 more on a narrow index.</summary>
    [Theory]
    [InlineData(0x51)]
    [InlineData(0x5B)]
    public void A_cursor_of_an_earlier_release_is_refused_if_its_pages_could_miss_values(byte refused)
    {
        var index = Guid.AllBitsSet;
        var cursor = QueryCursor.Format(new(new(7), [1], index, new(5)), Query)!;
        Assert.True(OpaqueText.TryParse(cursor, 1, 100, out var body));
        var rest = body[1..].ToArray();

        Assert.Equal(index, Parse(0x53).Index);
        var refusal = Assert.Throws<GrainDbException>(() => Parse(refused)).Failure;
        Assert.Equal(ErrorCode.SnapshotTooOld, refusal.Code);
        Assert.Contains("could miss values; start again", refusal.Detail, StringComparison.Ordinal);

        QueryPosition Parse(byte kind) => QueryCursor.Parse(OpaqueText.Format([kind, .. rest]), Query);
    }
}
