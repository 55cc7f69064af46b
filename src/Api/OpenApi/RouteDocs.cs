using Microsoft.AspNetCore.Builder;

namespace GrainDb.Api.OpenApi;

// Routes do not use the enums of Microsoft.OpenApi, because they must run without it (see StoredDocument).
internal enum ParameterPlace
{
    Path,
    Query,
    Header,
}

internal enum ParameterType
{
    String,
    Integer,
    Boolean,
}

internal sealed record ParameterDoc(
    string Name,
    ParameterPlace In,
    string Description,
    bool Required,
    ParameterType Type
);

internal sealed record ResponseHeaderDoc(string Name, string Description);

/// <summary>A body in one media type.</summary>
/// <param name="MediaType">Its media type, or a range of them.</param>
/// <param name="Shapes">The types that it can have; none for any bytes. In a stream: those of a line or event.</param>
internal sealed record ContentDoc(string MediaType, params Type[] Shapes)
{
    public static ContentDoc Json(params Type[] shapes) => new("application/json", shapes);
}

/// <summary>An answer other than an error.</summary>
internal sealed record ResponseDoc(int Status, string Description, ContentDoc[] Content);

/// <summary>A body that replaces the usual one if the request asks for it.</summary>
internal sealed record VariantDoc(string Condition, string Description, ContentDoc[] Content);

internal sealed record BodyDoc(string? Description, bool Required, ContentDoc[] Content);

/// <summary>The error codes of a route besides those that every route has.</summary>
internal sealed record ErrorsDoc(ErrorCode[] Codes);

/// <summary>
/// Documents a route for the OpenAPI document. The routes parse their requests themselves, so the framework cannot
/// derive this from signatures. <c>RouteDocsTransformer</c> in <c>test/Api.Tests</c> writes it into the document.
/// </summary>
internal static class RouteDocs
{
    public static TBuilder WithPath<TBuilder>(this TBuilder builder, string name, string description)
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(
            new ParameterDoc(name, ParameterPlace.Path, description, Required: true, ParameterType.String)
        );

    public static TBuilder WithQuery<TBuilder>(
        this TBuilder builder,
        string name,
        string description,
        ParameterType type = ParameterType.String,
        bool required = false
    )
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(new ParameterDoc(name, ParameterPlace.Query, description, required, type));

    public static TBuilder WithHeader<TBuilder>(this TBuilder builder, string name, string description)
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(
            new ParameterDoc(name, ParameterPlace.Header, description, Required: false, ParameterType.String)
        );

    public static TBuilder WithResponseHeader<TBuilder>(this TBuilder builder, string name, string description)
        where TBuilder : IEndpointConventionBuilder => builder.WithMetadata(new ResponseHeaderDoc(name, description));

    public static TBuilder WithAnswer<TBuilder>(
        this TBuilder builder,
        int status,
        string description,
        params ContentDoc[] content
    )
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(new ResponseDoc(status, description, content));

    public static TBuilder WithAnswer<TBuilder>(this TBuilder builder, int status, string description, Type body)
        where TBuilder : IEndpointConventionBuilder => builder.WithAnswer(status, description, ContentDoc.Json(body));

    public static TBuilder WithVariant<TBuilder>(
        this TBuilder builder,
        string condition,
        string description,
        params ContentDoc[] content
    )
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(new VariantDoc(condition, description, content));

    public static TBuilder WithBody<TBuilder>(this TBuilder builder, string description, params ContentDoc[] content)
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(new BodyDoc(description, Required: true, content));

    public static TBuilder WithJsonBody<TBuilder>(this TBuilder builder, Type type, bool required)
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(new BodyDoc(Description: null, required, [ContentDoc.Json(type)]));

    public static TBuilder WithErrors<TBuilder>(this TBuilder builder, params ErrorCode[] codes)
        where TBuilder : IEndpointConventionBuilder =>
        builder.WithMetadata(
            new ErrorsDoc(
                codes.Contains(ErrorCode.Unavailable) ? [.. codes.Union([ErrorCode.RegionUnreachable])] : codes
            )
        );
}
