using GrainDb.Api.Queries;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Api.Tests.Requests;

public sealed class QueryCursorTests
{
    private static readonly QueryRequest Query = new("shop");

    /// <summary>Release 0.5.0 begins a cursor with 0x53, and adds 8 if it has read a narrow index.</summary>
    [Fact]
    public void A_cursor_of_release_050_goes_on_unless_its_index_lacked_entries()
    {
        var index = Guid.AllBitsSet;
        var cursor = QueryCursor.Format(new(new(7), [1], index, new(5)), Query)!;
        Assert.True(OpaqueText.TryParse(cursor, 1, 100, out var body));
        var rest = body[1..].ToArray();

        Assert.Equal(index, Parse(0x53).Index);
        var refusal = Assert.Throws<GrainDbException>(() => Parse(0x5B)).Failure;
        Assert.Equal(ErrorCode.SnapshotTooOld, refusal.Code);
        Assert.Contains("can miss values", refusal.Detail, StringComparison.Ordinal);

        QueryPosition Parse(byte kind) => QueryCursor.Parse(OpaqueText.Format([kind, .. rest]), Query);
    }
}
