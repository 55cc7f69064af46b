namespace GrainDb.Silo.Hosting;

/// <summary>
/// Pages load their files by relative addresses, so their final slash matters. These redirects are relative too, unlike
/// the dashboard's own, because a proxy may serve the node below a prefix.
/// </summary>
internal sealed class PageRedirects(RequestDelegate next)
{
    public Task InvokeAsync(HttpContext context)
    {
        var request = context.Request;
        var target = request.Path.Value switch
        {
            "/dashboard" => "dashboard/",
            "/console/" => "../console",
            _ => null,
        };
        if (target is null || !HttpMethods.IsGet(request.Method))
            return next(context);
        context.Response.Redirect(target + request.QueryString.Value, permanent: true);
        return Task.CompletedTask;
    }
}
