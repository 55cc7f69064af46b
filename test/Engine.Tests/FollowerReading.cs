using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Tests;

internal static class FollowerReading
{
    /// <summary>Without runs a read needs no waiting.</summary>
    public static ReadResult Read(this FollowerReader reader, RangeRead request) =>
        reader.ReadAsync(request).AsTask() is { IsCompleted: true } read
            ? read.Result
            : throw new InvalidOperationException("the read waits");
}
