using GrainDb.Interfaces.Errors;

namespace GrainDb.Api.Requests;

/// <summary>
/// Creates exceptions for invalid requests. Parsers throw them, because they are rare and end the request. Later
/// failures are results.
/// </summary>
internal static class BadInput
{
    public static GrainDbException Request(string detail) => Of(ErrorCode.InvalidRequest, detail);

    public static GrainDbException Key(string detail) => Of(ErrorCode.InvalidKey, detail);

    public static GrainDbException Unsupported(string detail) => Of(ErrorCode.UnsupportedForFamily, detail);

    public static GrainDbException Of(ErrorCode code, string detail) => new(Failure.NotApplied(code, detail));
}
