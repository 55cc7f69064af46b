using Microsoft.AspNetCore.Builder;
using Microsoft.OpenApi;

namespace GrainDb.Api.OpenApi;

internal sealed record ParameterDoc(
    string Name,
    ParameterLocation In,
    string Description,
    bool Required,
    JsonSchemaType Type
);

internal sealed record ResponseHeaderDoc(string Name, string Description);

/// <summary>An answer other than an error.</summary>
internal sealed record ResponseDoc(int Status, string Description, Type? Body, string[] MediaTypes);

internal sealed record RawBodyDoc(string Description);

internal sealed record JsonBodyDoc(Type Type, bool Required);

/// <summary>The error codes of a route besides those that every route has.</summary>
internal sealed record ErrorsDoc(ErrorCode[] Codes);

/// <summary>
/// Documents a route for the OpenAPI document. The routes parse their requests themselves, so the framework cannot
/// derive this from signatures. <see cref="RouteDocsTransformer"/> writes it into the document.
/// </summary>
internal static class RouteDocs
{
    public static TBuilder WithPath<TBuilder>(this TBuilder builder, string name, string description)
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(
            new ParameterDoc(name, ParameterLocation.Path, description, Required: true, JsonSchemaType.String)
        );

    public static TBuilder WithQuery<TBuilder>(
        this TBuilder builder,
        string name,
        string description,
        JsonSchemaType type = JsonSchemaType.String,
        bool required = false
    )
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(new ParameterDoc(name, ParameterLocation.Query, description, required, type));

    public static TBuilder WithHeader<TBuilder>(this TBuilder builder, string name, string description)
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(
            new ParameterDoc(name, ParameterLocation.Header, description, Required: false, JsonSchemaType.String)
        );

    public static TBuilder WithResponseHeader<TBuilder>(this TBuilder builder, string name, string description)
        where TBuilder : IEndpointConventionBuilder => builder.WithMetadata(new ResponseHeaderDoc(name, description));

    public static TBuilder WithAnswer<TBuilder>(this TBuilder builder, int status, string description)
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(new ResponseDoc(status, description, Body: null, []));

    public static TBuilder WithAnswer<TBuilder>(
        this TBuilder builder,
        int status,
        string description,
        Type body,
        params string[] mediaTypes
    )
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(
            new ResponseDoc(status, description, body, mediaTypes.Length == 0 ? ["application/json"] : mediaTypes)
        );

    public static TBuilder WithRawAnswer<TBuilder>(this TBuilder builder, int status, string description)
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(new ResponseDoc(status, description, Body: null, ["*/*"]));

    public static TBuilder WithRawBody<TBuilder>(this TBuilder builder, string description)
        where TBuilder : IEndpointConventionBuilder => builder.WithMetadata(new RawBodyDoc(description));

    public static TBuilder WithJsonBody<TBuilder>(this TBuilder builder, Type type, bool required)
        where TBuilder : IEndpointConventionBuilder => builder.WithMetadata(new JsonBodyDoc(type, required));

    public static TBuilder WithErrors<TBuilder>(this TBuilder builder, params ErrorCode[] codes)
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(
            new ErrorsDoc(
                codes.Contains(ErrorCode.Unavailable) ? [.. codes.Union([ErrorCode.RegionUnreachable])] : codes
            )
        );
}
